using DEngine.Storage.Disk;
using OwnIo;

// Use RealDisk to store the data in a directory, or implement IDisk for any storage that can flush writes durably (fsync).
IDisk[] disks = [.. Enumerable.Range(1, 5).Select(_ => new MemoryDisk())];
using LocalCluster cluster = new(id => disks[id - 1], Random.Shared);
for (uint id = 1; id <= 3; id++) cluster.Start(id);
Console.WriteLine($"the sum is {cluster.Add(1, 100)}");

cluster.Stop(3);
for (int i = 0; i < 50; i++) cluster.Add(2, 1);
cluster.Start(3);
Console.WriteLine($"node 3 has caught up from a snapshot, and reads {cluster.Read(3)}");

foreach (uint id in new uint[] { 4, 5 })
{
    cluster.Start(id, isJoining: true);
    cluster.Order((node, now) => node.AddLearner(id, now));
    cluster.Order((node, now) => node.Promote(id, now));
}

cluster.Order((node, now) => node.TransferLeadership(5, now));
Console.WriteLine($"node 5 has joined and reads {cluster.Read(5)}; the voters are {Voters(5)}, and node {cluster[5].LeaderId} is the leader");

cluster.Stop(2);
disks[1] = new MemoryDisk();
cluster.Start(2, isJoining: true);
cluster.Order((node, now) => node.Replace(2, now));
Console.WriteLine($"node 2 has lost its disk, has been replaced and reads {cluster.Read(2)}; the voters are {Voters(2)}");

for (uint id = 1; id <= 5; id++) cluster.Stop(id);
for (uint id = 1; id <= 5; id++) cluster.Start(id);
Console.WriteLine($"after a restart of all nodes, node 1 reads {cluster.Read(1)}");

string Voters(uint id) => string.Join(", ", cluster[id].Members.Where(member => member.IsVoter).Select(member => member.Id));
