// Writes the golden set of the kind `raw`. make.py compiles it together with the cluster of examples/own-io.
using System.Diagnostics;
using DEngine.Storage.Disk;
using OwnIo;

Dictionary<uint, RealDisk> disks = [];
var cluster = new LocalCluster(id => disks[id] = new RealDisk(Directory.CreateDirectory($"raw/{id}").FullName), new Random(1));
for (uint id = 1; id <= 3; id++) cluster.Start(id);
Add(5);

// These membership changes end up in the snapshots.
cluster.Start(4, isJoining: true);
cluster.Order((node, now) => node.AddLearner(4, now));
cluster.Order((node, now) => node.Promote(4, now));
cluster.Order((node, now) => node.TransferLeadership(1, now));
cluster.Order((node, now) => node.Remove(2, now));
Wipe(2);
Wipe(3);
cluster.Start(3, isJoining: true);
cluster.Order((node, now) => node.Replace(3, now));
long changed = cluster[1].AppliedIndex;
while (new uint[] { 1, 3, 4 }.Any(id => cluster[id].SnapshotIndex <= changed)) Add(1);

// This one stays in the log of node 1.
long snapshot = cluster[1].SnapshotIndex;
while (cluster[1].SnapshotIndex == snapshot) Add(1);
snapshot = cluster[1].SnapshotIndex;
cluster.Start(5, isJoining: true);
cluster.Order((node, now) => node.AddLearner(5, now));
Add(3);
long sum = cluster.Read(5);
if (cluster[1].SnapshotIndex != snapshot) throw new InvalidOperationException("The last membership change is no longer in the log.");

File.WriteAllLines("raw.txt", [$"{sum}", .. cluster[1].Members.Select(member => $"{member.Id} {(member.IsVoter ? "voter" : "learner")}")]);
Process.GetCurrentProcess().Kill();

void Add(int commands)
{
    for (int i = 0; i < commands; i++) cluster.Add(1, 7);
}

void Wipe(uint id)
{
    cluster.Stop(id);
    disks[id].Dispose();
    Directory.Delete($"raw/{id}", recursive: true);
}
