"""The program of ``registry.journal.gz``, which release 0.3.0 has recorded at one simulated node."""

from vsync import tools


async def main(node):
    hosts = tools.Map(service := tools.Service(node, "registry"), "hosts", str)
    async with service, tools.Session(node) as session:
        await hosts.put("web", "10.0.0.1", ephemeral=session)
        return await hosts.get("web")
