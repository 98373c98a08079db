using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Core.Recovery;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Oracle;
using DEngine.Storage.Disk;
using DEngine.Storage.Snapshots;
using DEngine.Storage.Wal;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Tests.Invariants;

/// <summary>Each test gives the startup checkers a real log with a vote and five entries, and a false report about it.</summary>
public sealed class StartupCheckerTests : IDisposable
{
    private static readonly NodeId Node = new(1);
    private static readonly WriteAheadLogOptions Options = new() { SegmentBytes = 8192, ZeroAheadBytes = 4096 };
    private static readonly LogPosition[] DurableEntries = [.. Enumerable.Range(1, 5).Select(index => new LogPosition(1, index))];

    private readonly SimulatedDisk _disk = new();

    public StartupCheckerTests()
    {
        using var log = new WriteAheadLog(_disk, Options);
        log.Open(_ => { });
        var batch = new PersistBatch { Ticket = 1, HardState = new HardState(1, Node) };
        foreach (LogPosition position in DurableEntries) batch.Add(new Entry(position, EntryKind.Noop, default));
        log.Write(batch);
        log.Finish();
    }

    private DiskTruth Truth => new(_disk, Options.MaxRepairBytes);

    private StartupChecker Checker => new(Node, Truth, PastCorruption.None);

    private DiskRegion Third => Truth.Log.Single(place => place.HoldsEntry && place.Position.Index == 3);

    public void Dispose() => _disk.Dispose();

    [Theory]
    [InlineData(0, false)]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public void A_record_counts_as_lost_only_if_more_than_one_bit_is_flipped(int bits, bool isLoss)
    {
        Flip(Third, bits);
        Assert.Equal(DurableEntries, Truth.Log.Where(place => place.HoldsEntry).Select(place => place.Position));
        Assert.Equal((bits, isLoss), (Third.WrongBits, Checker.MayClaimCorruption(DurableEntries)));
    }

    [Fact]
    public void Corruption_justifies_losing_only_its_own_record_and_must_be_repaired_or_marked()
    {
        Flip(Third, 2);
        (StartupChecker checker, DiskTruth before, NodeRecovery found) = (Checker, Truth, Start());
        checker.OnStarted(found, DurableEntries, Truth);
        AssertViolation("entry 1:1", () => checker.OnStarted(found with { Log = new RaftLog() }, DurableEntries, Truth));
        AssertViolation("entry 1:4", () => checker.OnStarted(found with { Storage = found.Storage with { Pieces = [] } }, DurableEntries, Truth));
        AssertViolation("neither repaired nor marked", () => checker.OnStarted(found, DurableEntries, before));
    }

    [Fact]
    public void Startup_may_fail_only_if_both_the_log_and_the_vote_copy_are_corrupted()
    {
        Flip(Third, 2);
        AssertViolation("does not start", () => Checker.OnRejected("", []));
        Flip(Truth.Copies[0], 2);
        Checker.OnRejected("", []);
    }

    [Fact]
    public void Startup_fails_if_and_only_if_both_copies_of_the_identity_are_corrupted()
    {
        using (IDiskFile identity = _disk.Create("identity")) identity.Write(0, new byte[1024]);
        _disk.FlipBit("identity", 0, 0);
        _disk.FlipBit("identity", 511, 0);
        AssertViolation("does not start", () => Checker.OnRejected("", []));
        _disk.FlipBit("identity", 512, 0);
        Checker.OnRejected("", []);
        AssertViolation("whose owner it cannot know", () => Checker.OnStarted(Start(), DurableEntries, Truth));
    }

    [Fact]
    public void The_record_of_durable_writes_detects_a_lost_entry_and_a_lost_vote()
    {
        NodeRecovery found = Start();
        var shadow = new DurableShadow(_ => []);
        shadow.OnRecovered(Node, found);
        AssertViolation("lost entry 1:1", () => shadow.OnRecovered(Node, found with { Log = new RaftLog() }));
        AssertViolation("forgot its hard state", () => shadow.OnRecovered(Node, found with { HardState = new HardState(1, NodeId.None) }));
    }

    [Theory]
    [InlineData(RecoveryReason.Damaged)]
    [InlineData(RecoveryReason.UnsyncedLost)]
    public void A_reported_loss_that_nothing_explains_is_detected(RecoveryReason claim)
    {
        NodeRecovery found = Start();
        found = found with { Storage = found.Storage with { Recovery = claim } };
        RecoveryChecker checker = new Simulation.World.SimulatedWorld(Plans.PlainPlan.Create()).Recoveries;
        bool isCorruption = claim == RecoveryReason.Damaged;
        checker.CheckClaim(0, Node, found, hasLostPower: !isCorruption, isCorrupted: isCorruption, PastCorruption.None);
        AssertViolation("REC", () => checker.CheckClaim(0, Node, found, hasLostPower: isCorruption, isCorrupted: !isCorruption, PastCorruption.None));
    }

    [Theory]
    [InlineData(600, 1, true)]
    [InlineData(600, 3, false)]
    [InlineData(8, 1, false)]
    public void The_end_of_the_log_is_ambiguous_if_a_multi_sector_record_in_a_recycled_segment_is_one_bit_from_valid(int bytes, byte bits, bool isAmbiguous)
    {
        using (var log = new WriteAheadLog(_disk, Options))
        {
            log.Open(_ => { });
            for (long index = 6; !IsRecycled() || Truth.Log[^1].Length > bytes + 48; index++)
            {
                var batch = new PersistBatch { Ticket = index, DropBefore = IsRecycled() ? null : index - 1 };
                batch.Add(new Entry(new LogPosition(1, index), EntryKind.Command, new byte[IsRecycled() ? bytes : 1000]));
                log.Write(batch);
                log.Sync();
            }
        }

        DiskRegion last = Truth.Log[^1];
        Assert.False(Truth.EndsPossiblyTorn);
        _disk.Poke(last.File, last.Offset + last.Length - 1, [bits]);
        Assert.Equal(isAmbiguous, Truth.EndsPossiblyTorn);

        bool IsRecycled() => (_disk.Peek(Truth.Log[^1].File)[56] & 1) != 0;
    }

    private static void AssertViolation(string words, Action act) =>
        Assert.Contains(words, Assert.Throws<ViolationException>(act).Message, StringComparison.Ordinal);

    private NodeRecovery Start()
    {
        using var log = new WriteAheadLog(_disk, Options);
        using var snapshots = new SnapshotFiles(_disk);
        return NodeRecovery.Read(log, snapshots, new KeyValueStore(), new SessionOptions());
    }

    private void Flip(DiskRegion place, int bits)
    {
        for (int bit = 0; bit < bits; bit++) _disk.FlipBit(place.File, place.Offset + 20, bit);
    }
}
