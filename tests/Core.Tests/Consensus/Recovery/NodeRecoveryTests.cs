using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Persistence;
using DEngine.Core.Recovery;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Core.Tests.Nodes.Scripted;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Nodes.Scripted.Positions;

namespace DEngine.Core.Tests.Recovery;

/// <summary>Covers how startup handles the snapshots and the log that it finds (K4, D10, Y4). A snapshot prefixed with "!" is corrupt.</summary>
public sealed class NodeRecoveryTests
{
    private static readonly LogRecovery Intact = new(new HardState(3, new NodeId(2)), default, IsNew: false, TornBytes: 0);

    private readonly List<string> _changes = [];

    [Theory]
    [InlineData("", "", 0, "0:0 to 0:0")]
    [InlineData("", "1:1 1:2", 1, "0:0 to 1:2")]
    [InlineData("1:1 1:2", "1:1 1:2 1:3", 0, "1:2 to 1:3")]
    [InlineData("1:2", "", 3, "1:2 to 1:2")]
    public void An_intact_directory_starts_with_its_newest_snapshot_and_is_not_changed(string snapshots, string log, long droppedBefore, string expected) =>
        Assert.Equal($"{expected}, None", Start(snapshots, log, Intact with { DroppedBefore = droppedBefore }));

    [Theory]
    [InlineData("1:2 !1:4", "1:3 1:4", 0, "1:2 to 1:4, None, set aside 1:4")]
    [InlineData("!1:2 !1:4", "1:1 1:2 1:3 1:4 1:5", 0, "0:0 to 1:5, None, set aside 1:4, set aside 1:2")]
    [InlineData("!1:2 !1:4", "1:1 1:2 1:3", 0, "0:0 to 1:3, Damaged, write Damaged, sync, set aside 1:4, set aside 1:2")]
    [InlineData("1:2 !1:4", "1:5 1:6", 5, "1:2 to 1:2, Damaged, write Damaged, sync, write Damaged, restart behind 2, sync, set aside 1:4")]
    [InlineData("2:3 !2:5", "1:1 1:2 1:3", 0, "2:3 to 2:3, Damaged, write Damaged, sync, write Damaged, restart behind 3, sync, set aside 2:5")]
    public void A_corrupt_snapshot_is_set_aside_after_any_resulting_loss_is_recorded(string snapshots, string log, long droppedBefore, string expected) =>
        Assert.Equal(expected, Start(snapshots, log, Intact with { DroppedBefore = droppedBefore }));

    [Theory]
    [InlineData("", RecoveryReason.None, "1:2 to 1:2, Damaged, write Damaged, sync, write Damaged, restart behind 3, sync")]
    [InlineData("1:4", RecoveryReason.UnsyncedLost, "1:2 to 1:2, Damaged, write Damaged, sync, write Damaged, restart behind 2, sync")]
    [InlineData("", RecoveryReason.Superseded, "1:2 to 1:2, Superseded, write Superseded, sync")]
    public void A_log_that_depends_on_a_missing_snapshot_is_corrupt_and_a_stale_copy_stays_a_stale_copy(string log, RecoveryReason found, string expected) =>
        Assert.Equal(expected, Start("1:2", log, Intact with { DroppedBefore = 4, Recovery = found }));

    [Fact]
    public void A_log_that_begins_too_late_lacks_a_snapshot_even_if_no_record_shows_that() =>
        Assert.Equal("1:2 to 1:2, Damaged, write Damaged, sync, write Damaged, restart behind 2, sync", Start("1:2", "1:4", Intact));

    [Fact]
    public void A_corrupt_log_that_begins_too_late_is_discarded() =>
        Assert.Equal("1:2 to 1:2, Damaged, restart behind 2, sync", Start("1:2", "1:4", Intact with { Recovery = RecoveryReason.Damaged }));

    [Theory]
    [InlineData("2:3", "1:1 1:2 1:3", 0, "0:0 to 1:3")]
    [InlineData("2:3", "1:1 3:2", 0, "0:0 to 3:2")]
    [InlineData("1:1 2:3", "1:2 1:3 1:4", 2, "1:1 to 1:4")]
    public void A_log_that_differs_from_the_newest_snapshot_is_trusted_and_used_with_the_previous_snapshot(
        string snapshots, string log, long droppedBefore, string kept) =>
        Assert.Equal($"{kept}, None, remove 2:3", Start(snapshots, log, Intact with { DroppedBefore = droppedBefore }));

    [Theory]
    [InlineData("2:3", "1:1 1:2", 0, RecoveryReason.None)]
    [InlineData("2:3", "1:1 2:2", 0, RecoveryReason.None)]
    [InlineData("1:1 2:3", "1:3", 0, RecoveryReason.None)]
    [InlineData("1:1 2:3", "1:2 1:3", 3, RecoveryReason.None)]
    [InlineData("2:2 2:3", "1:1 1:2 1:3", 0, RecoveryReason.None)]
    [InlineData("!1:1 2:3", "1:2 1:3", 0, RecoveryReason.None)]
    [InlineData("2:3", "1:1 1:2 1:3", 0, RecoveryReason.UnsyncedLost)]
    public void A_log_that_is_overtaken_or_not_usable_without_the_newest_snapshot_is_restarted_after_it(
        string snapshots, string log, long droppedBefore, RecoveryReason found) =>
        Assert.Equal($"2:3 to 2:3, {found}, restart behind 3, sync", Start(snapshots, log, Intact with { DroppedBefore = droppedBefore, Recovery = found }));

    [Theory]
    [InlineData("1:2", 0, "", "")]
    [InlineData("1:2", 0, "torn", "torn")]
    [InlineData("!1:2", 3, "", "garbage in 1:2")]
    [InlineData("!1:1 !1:2", 0, "torn", "garbage in 1:2; garbage in 1:1; torn")]
    [InlineData("1:2", 6, "", "The snapshot of entries up to 5, which the log depends on, is missing")]
    public void All_corruption_and_all_repairs_are_reported(string snapshots, long droppedBefore, string ofLog, string expected)
    {
        LogRecovery reported = Read(snapshots, [], Intact with { DroppedBefore = droppedBefore, Damage = ofLog, Repairs = 2 }).Storage;
        Assert.Equal((expected, 3), (reported.Damage, reported.Repairs));
    }

    [Theory]
    [InlineData("", "1:1", "1:4", true, true, "1:4")]
    [InlineData("", "1:1", "1:4", false, false, "1:4")]
    [InlineData("!1:3", "1:1", "1:4", true, false, "1:4")]
    [InlineData("1:2", "1:1", "1:5", true, false, "1:1, 1:5")]
    [InlineData("1:3", "", "1:4", true, false, "1:4")]
    [InlineData("1:3", "", "1:2, 1:5", true, true, "1:2, 1:5")]
    public void A_gap_may_be_filled_only_if_it_follows_the_log_and_nothing_else_is_lost(
        string snapshots, string log, string pieces, bool reportsLog, bool mayBeFilled, string kept)
    {
        LogRecovery found = Intact with { Recovery = RecoveryReason.Damaged, Pieces = Pieces(pieces), MayBeFilled = reportsLog };
        LogRecovery reported = Read(snapshots, Entries(log), found).Storage;
        Assert.Equal((mayBeFilled, kept), (reported.MayBeFilled, string.Join(", ", reported.Pieces!.Select(Text))));
    }

    [Theory]
    [InlineData("", 1, 1)]
    [InlineData("", 3, 2)]
    [InlineData("!1:3", 1, 0)]
    public void The_commit_index_at_startup_is_capped_by_the_log_and_is_zero_after_a_loss(string snapshots, long found, long expected) =>
        Assert.Equal(expected, Read(snapshots, Entries("1:1 1:2"), Intact with { Committed = found }).Storage.Committed);

    [Theory]
    [InlineData("2:5", 3, 2u)]
    [InlineData("3:5", 3, 2u)]
    [InlineData("4:5", 4, 0u)]
    public void The_vote_is_kept_unless_the_snapshot_is_of_a_later_term(string snapshot, long term, uint vote) =>
        Assert.Equal(new HardState(term, new NodeId(vote)), Read(snapshot, [], Intact).HardState);

    [Fact]
    public void A_term_that_only_the_snapshot_names_is_persisted_before_the_node_acts_in_it() =>
        Assert.Equal("4:2 to 4:2, None, write term 4, sync", Start("4:2", "", Intact));

    [Fact]
    public void The_members_are_the_last_that_the_log_names_or_else_the_snapshots()
    {
        Entry[] log = [Naming("1:3", voters: 4), Naming("1:4", voters: 5), .. Entries("1:5")];
        Assert.Equal(ScriptedNode.Voters(5), Read("1:2", log, Intact, ScriptedNode.Voters(3)).Members);
        Assert.Equal(ScriptedNode.Voters(4), Read("1:2", log[..1], Intact, ScriptedNode.Voters(3)).Members);
        Assert.Equal(ScriptedNode.Voters(3), Read("1:2", Entries("1:3"), Intact, ScriptedNode.Voters(3)).Members);
        Assert.Null(Read("", Entries("1:1"), Intact).Members);

        static Entry Naming(string position, int voters) => new(Position(position), EntryKind.Membership, MembershipFormat.Write(ScriptedNode.Voters(voters)));
    }

    [Fact]
    public void Only_a_snapshot_without_members_is_a_backup_that_gives_the_directory_its_lineage()
    {
        NodeRecovery restored = Read("1:2", [], Intact);
        Assert.Equal(HistoryId.OfBackup(restored.Snapshot), restored.History);
        Assert.Equal(
            restored.History, restored.Begin(new NodeId(1), ScriptedNode.Voters(1), ScriptedNode.DefaultOptions, new EchoMachine(), default).Directory.History);
        Assert.Equal(HistoryId.None, Read("1:2", [], Intact, ScriptedNode.Voters(3)).History);
        Assert.Equal(HistoryId.None, Read("", [], Intact).History);
    }

    /// <returns>The range from the snapshot to the log's end, the reason for recovery, and the changes made on disk.</returns>
    private string Start(string snapshots, string log, LogRecovery found)
    {
        NodeRecovery start = Read(snapshots, Entries(log), found);
        return string.Join(", ", [$"{start.Snapshot.Last} to {start.Log.Last}", $"{start.Storage.Recovery}", .. _changes]);
    }

    private NodeRecovery Read(string snapshots, Entry[] entries, LogRecovery found, Membership? members = null)
    {
        var machine = new EchoMachine();
        using var log = new FoundLog(entries, found, _changes);
        using var files = new FoundSnapshots(snapshots.Split(' ', StringSplitOptions.RemoveEmptyEntries), members, _changes);
        NodeRecovery start = NodeRecovery.Read(log, files, machine, new SessionOptions());

        // Only the state of the snapshot that the node starts with has been built and retained.
        Assert.Equal(start.Snapshot.IsNone ? 0 : 1, machine.OpenRestores);
        Assert.Equal(start.Snapshot, start.Restore is null ? default : files.Loaded[start.Restore]);
        return start;
    }

    private sealed class FoundLog(Entry[] entries, LogRecovery found, List<string> changes) : ILogStorage
    {
        public LogRecovery Open(Action<Entry> onEntry, LogPosition snapshot = default)
        {
            foreach (Entry entry in entries) onEntry(entry);
            return found;
        }

        public void Write(PersistBatch batch)
        {
            if (batch.HardState is { } raised) changes.Add($"write term {raised.Term}");
            if (batch.Recovery is { } reason) changes.Add($"write {reason}");
            if (batch.TruncateFrom == 1) changes.Add($"restart behind {batch.RestartsAfter}");
        }

        public void Sync() => changes.Add("sync");

        public void Dispose()
        {
        }
    }

    private sealed class FoundSnapshots(string[] names, Membership? members, List<string> changes) : ISnapshotStorage
    {
        private readonly SnapshotId[] _snapshots = [.. names.Select(name => new SnapshotId(Position(name.TrimStart('!')), 100, 0))];

        public Dictionary<SnapshotRestore, SnapshotId> Loaded { get; } = [];

        public int Repairs => 1;

        public SnapshotId Open() => _snapshots.LastOrDefault();

        public SnapshotId OlderThan(SnapshotId snapshot) => _snapshots.LastOrDefault(other => other.Last.Index < snapshot.Last.Index);

        public SnapshotId Load(SnapshotId snapshot, SnapshotRestore restore)
        {
            if (!names.Contains($"{snapshot.Last}")) throw new StorageDamagedException($"garbage in {snapshot.Last}");
            if (members is not null) restore.Read(SnapshotSection.Membership, MembershipFormat.Write(members));
            return Loaded[restore] = snapshot with { Checksum = 1 };
        }

        public void SetAside(SnapshotId snapshot) => changes.Add($"set aside {snapshot.Last}");

        public void Remove(SnapshotId snapshot) => changes.Add($"remove {snapshot.Last}");

        public void BeginWrite(LogPosition last, FeatureLevel level = default) => throw new InvalidOperationException("a start does not do this");

        public void Write(SnapshotSection section, ReadOnlySpan<byte> piece) => throw new InvalidOperationException("a start does not do this");

        public SnapshotId FinishWrite() => throw new InvalidOperationException("a start does not do this");

        public void DropWrite() => throw new InvalidOperationException("a start does not do this");

        public int Read(SnapshotId snapshot, long offset, Span<byte> bytes) => throw new InvalidOperationException("a start does not do this");

        public long BeginReceive(SnapshotId snapshot) => throw new InvalidOperationException("a start does not do this");

        public void Receive(ReadOnlySpan<byte> bytes) => throw new InvalidOperationException("a start does not do this");

        public SnapshotCheck FinishReceive(SnapshotRestore restore) => throw new InvalidOperationException("a start does not do this");

        public void DropReceivedBefore(long index) => throw new InvalidOperationException("a start does not do this");

        public void Retain(int count) => throw new InvalidOperationException("a start does not do this");

        public void Dispose()
        {
        }
    }
}
