using DEngine.Storage.Disk;
using OwnIo;

// A RealDisk is a directory; an IDisk of your own may be anything that can sync.
IDisk[] disks = [new MemoryDisk(), new MemoryDisk(), new MemoryDisk()];
using LocalCluster cluster = new(id => disks[id - 1], Random.Shared);
for (uint id = 1; id <= 3; id++) cluster.Start(id);
Console.WriteLine($"the sum is {cluster.Add(1, 100)}");

cluster.Stop(3);
for (int i = 0; i < 50; i++) cluster.Add(2, 1);
cluster.Start(3);
Console.WriteLine($"node 3 has caught up by a snapshot, and reads {cluster.Read(3)}");

for (uint id = 1; id <= 3; id++) cluster.Stop(id);
for (uint id = 1; id <= 3; id++) cluster.Start(id);
Console.WriteLine($"after a restart of all nodes, node 1 reads {cluster.Read(1)}");
