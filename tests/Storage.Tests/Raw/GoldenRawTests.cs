using DEngine.Storage.Disk;
using DEngine.Tests.Shared;
using OwnIo;

namespace DEngine.Storage.Tests.Raw;

/// <summary>The directories that the <see cref="RawNode"/>s of each release from 0.6.0 on have stored (tests/golden/README.md).</summary>
public sealed class GoldenRawTests
{
    public static TheoryData<string> Names => [.. GoldenArchive.NamesOf("raw")];

    [Theory]
    [MemberData(nameof(Names))]
    public void A_released_cluster_keeps_its_state_and_its_changed_members(string name)
    {
        using var golden = new GoldenArchive(name);
        string[] served = File.ReadAllLines(golden.PathOf("raw.txt"));
        long sum = long.Parse(served[0], System.Globalization.CultureInfo.InvariantCulture);
        Dictionary<uint, RealDisk> disks = new uint[] { 1, 3, 4, 5 }.ToDictionary(id => id, id => new RealDisk(golden.PathOf($"raw/{id}")));
        try
        {
            using var cluster = new LocalCluster(id => disks[id], new Random(1));
            foreach (uint id in disks.Keys) cluster.Start(id);
            foreach (uint id in disks.Keys)
            {
                Assert.Equal(sum, cluster.Read(id));
                Assert.Equal(served[1..], cluster[id].Members.Select(member => $"{member.Id} {(member.IsVoter ? "voter" : "learner")}"));
            }

            // The replaced node and the promoted node form a quorum without node 1.
            cluster.Order((node, now) => node.TransferLeadership(3, now));
            cluster.Stop(1);
            Assert.Equal(sum + 1, cluster.Add(4, 1));
        }
        finally
        {
            foreach (RealDisk disk in disks.Values) disk.Dispose();
        }
    }
}
