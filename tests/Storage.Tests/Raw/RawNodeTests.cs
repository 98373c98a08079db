using DEngine.Core.Persistence;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Testing.Disk;
using OwnIo;

namespace DEngine.Storage.Tests.Raw;

/// <summary>Tests the raw node, driven by the code of examples/own-io.</summary>
public sealed class RawNodeTests
{
    private static readonly RawNodeOptions Alone = new() { NodeId = 1, Voters = [1] };

    [Fact]
    public void A_node_that_was_down_catches_up_from_a_snapshot_and_all_nodes_survive_a_restart()
    {
        IDisk[] disks = [new MemoryDisk(), new MemoryDisk(), new MemoryDisk()];
        using LocalCluster cluster = new(id => disks[id - 1], new Random(1));
        for (uint id = 1; id <= 3; id++) cluster.Start(id);
        Assert.Equal(100, cluster.Add(1, 100));
        cluster.Stop(3);
        for (int i = 1; i <= 50; i++) Assert.Equal(100 + i, cluster.Add(2, 1));

        cluster.Start(3);
        Assert.Equal(0, cluster[3].SnapshotIndex);
        Assert.Equal(150, cluster.Read(3));
        Assert.Contains(cluster[3].SnapshotIndex, new[] { cluster[1].SnapshotIndex, cluster[2].SnapshotIndex });
        Assert.True(cluster[3].SnapshotIndex > 20);

        for (uint id = 1; id <= 3; id++) cluster.Stop(id);
        for (uint id = 1; id <= 3; id++) cluster.Start(id);
        for (uint id = 1; id <= 3; id++) Assert.Equal(150, cluster.Read(id));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void No_command_is_lost_or_applied_twice_when_network_and_power_fail(int seed)
    {
        SimulatedDisk[] disks = [new(), new(), new()];
        Random random = new(seed);
        DeterministicRandom power = new((ulong)seed);
        using LocalCluster cluster = new(id => disks[id - 1], random) { FaultRate = 0.15 };
        for (uint id = 1; id <= 3; id++) cluster.Start(id);
        (long done, long unknown) = (0, 0);
        for (int round = 0; round < 12; round++)
        {
            for (int i = 0; i < 5; i++)
            {
                if (cluster.Add((uint)random.Next(1, 4), 1) is null) unknown++;
                else done++;
            }

            uint[] victims = round % 4 == 3 ? [1, 2, 3] : [(uint)random.Next(1, 4)];
            foreach (uint id in victims)
            {
                disks[id - 1].PowerLoss(ref power, PowerLossPolicy.Shuffle);
                cluster.Stop(id);
                cluster.Start(id);
            }

            Assert.InRange(cluster.Read(victims[0]), done, done + unknown);
        }

        Assert.True(done > unknown);
    }

    [Fact]
    public void A_message_that_is_corrupted_or_for_another_node_or_cluster_is_dropped()
    {
        RawNodeOptions options = new() { NodeId = 1, Voters = [1, 2, 3] };
        using RawNode sender = Start(options, new MemoryDisk());
        using RawNode receiver = Start(options with { NodeId = 2 }, new MemoryDisk());
        using RawNode third = Start(options with { NodeId = 3 }, new MemoryDisk());
        using RawNode nonMember = Start(options with { NodeId = 2, ClusterId = "other" }, new MemoryDisk());
        TimeSpan now = TimeSpan.FromSeconds(3);
        byte[] message = sender.Step(now).First(sent => sent.To == 2).Bytes.ToArray();

        Assert.False(third.Receive(message, now));
        Assert.False(nonMember.Receive(message, now));
        for (int at = 0; at < message.Length; at++)
        {
            Assert.False(receiver.Receive(message.AsSpan(0, at), now));
            message[at] ^= 1;
            Assert.False(receiver.Receive(message, now));
            message[at] ^= 1;
        }

        Assert.True(receiver.Receive(message, now));
    }

    [Fact]
    public void A_custom_log_storage_is_read_back_and_its_loss_prevents_startup()
    {
        using MemoryDisk disk = new();
        using MemoryLog log = new();
        RawNodeOptions options = Alone with { LogStorage = _ => log };
        Assert.Equal(7, AddAlone(options, disk, 7));
        Assert.Equal(14, AddAlone(options, disk, 7));

        Assert.Throws<StorageDamagedException>(() => Start(Alone with { LogStorage = _ => new MemoryLog() }, disk));
        Assert.Throws<ForeignStorageException>(() => Start(options, new MemoryDisk()));
        Assert.Contains("LogStorage", Assert.Throws<IOException>(() => Start(Alone, disk)).Message, StringComparison.Ordinal);
        Assert.Equal(21, AddAlone(options, disk, 7));
    }

    private static RawNode Start(RawNodeOptions options, IDisk disk) => new(options, disk, new Counter(), options.NodeId, TimeSpan.Zero);

    private static long AddAlone(RawNodeOptions options, IDisk disk, long amount)
    {
        Counter counter = new();
        using RawNode node = new(options, disk, counter, (ulong)Random.Shared.NextInt64(), TimeSpan.Zero);
        RawRequest request = node.Propose(counter.Encode(amount), TimeSpan.Zero);
        for (TimeSpan now = TimeSpan.Zero; request.Outcome == RawOutcome.Pending; now = node.NextStepAt > now ? node.NextStepAt : now)
            Assert.Empty(node.Step(now));
        Assert.Equal(RawOutcome.Done, request.Outcome);
        return counter.State;
    }
}
