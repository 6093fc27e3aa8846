"""The program of ``mail.journal.gz``, which release 0.2.0 has recorded at one simulated node."""

from vsync import tools


async def main(node):
    service = tools.Service(node, "mail")
    jobs, locks = tools.Queue(service, "jobs", str), tools.Semaphores(service)
    async with service, locks.hold("outbox"):
        await jobs.put("hello", key="greeting")
        async with jobs.take() as job:
            return job.body
