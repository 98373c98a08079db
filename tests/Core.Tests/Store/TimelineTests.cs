using System.Buffers;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Core.StateMachine.Times;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.StateMachine;

/// <summary>Tests the revision at a time, and the time of a revision, as a replica derives them from its log (L6).</summary>
public sealed class TimelineTests
{
    private const long Start = 1_893_456_000_000, Second = 1000, Minute = 60 * Second, Hour = 60 * Minute, Day = 24 * Hour;

    private readonly Replica _replica = new();

    [Fact]
    public void A_time_on_a_second_boundary_is_exact_and_one_among_the_changes_of_a_second_is_rejected_with_the_nearest_times()
    {
        long begin = _replica.RecordDate(Start);
        long first = _replica.Put(after: 1200), second = _replica.Put(after: 800), third = _replica.Put(after: 1);
        _replica.Wait(Minute);

        Assert.Equal([begin, begin, second, third, third], RevisionsAt(0, 1199, 2000, 2001, Minute));
        Assert.Equal(new(TimeResultKind.Inexact, 0, Start + 1199, Start + 2000), _replica.RevisionAt(Start + 1500));
        Assert.Equal(new(TimeResultKind.NoDate, LaterMs: Start), _replica.RevisionAt(Start - 1));
        Assert.Equal(new(TimeResultKind.Future, EarlierMs: _replica.NowMs), _replica.RevisionAt(_replica.NowMs + 1));
        Assert.Equal(new(TimeResultKind.Span, 0, Start + 1200, Start + 2000), _replica.TimeOf(first));
        Assert.Equal(new(TimeResultKind.Span, 0, Start + 2001, Start + 2001), _replica.TimeOf(third));
    }

    [Fact]
    public void A_time_that_the_date_has_passed_twice_is_rejected_and_one_without_a_leader_is_not()
    {
        _replica.RecordDate(Start);
        long early = _replica.Put(after: 5 * Second);
        _replica.Put(after: 10 * Second);
        _replica.Wait(5 * Second);
        _replica.RecordDate(Start + (10 * Second));
        long late = _replica.Put(after: 2 * Second);
        _replica.Wait(20 * Second);
        _replica.RecordDate(Start + Hour);

        Assert.Equal(new(TimeResultKind.Ambiguous, 0, Start + 9999, Start + 20_001), _replica.RevisionAt(Start + (13 * Second)));
        Assert.Equal([early, late, late], RevisionsAt(9999, 20_001, 30 * Minute));
    }

    [Fact]
    public void A_clock_that_was_briefly_years_ahead_does_not_affect_later_times_that_had_a_leader()
    {
        _replica.RecordDate(Start);
        _replica.Wait(Second);
        _replica.RecordDate(Start + (3000 * Day));
        _replica.Put(after: Second);
        _replica.RecordDate(Start + (3 * Second));
        long later = _replica.Put(after: Hour);
        _replica.Wait(Minute);

        Assert.Equal([later], RevisionsAt(Hour + Minute));

        // Only a time that the date skips can no longer be placed, because it has now been stepped over three times.
        long gapMs = _replica.NowMs;
        _replica.RecordDate(gapMs + Minute);
        Assert.Equal(new(TimeResultKind.NoDate, 0, gapMs, gapMs + Minute), _replica.RevisionAt(gapMs + Second));
    }

    [Fact]
    public void Years_of_changes_take_bounded_space_and_old_times_get_coarse_but_never_wrong()
    {
        _replica.RecordDate(Start);
        List<(long DateMs, long Revision)> changes = [];
        foreach ((int count, long pause) in new[] { (8000, 5 * Hour), (8000, 13 * Minute), (8000, 17 * Second), (9000, 450) })
        {
            for (int i = 0; i < count; i++) changes.Add((_replica.NowMs + pause, _replica.Put(after: pause)));
        }

        _replica.Wait(Day);
        long last = changes[^1].DateMs;
        foreach ((long unit, long back) in new[] { (Second, Hour), (Minute, Day), (Hour, 30 * Day), (Day, 900 * Day) })
        {
            for (long dateMs = last / unit * unit; dateMs > last - back; dateMs -= 37 * unit)
                Assert.Equal(new(TimeResultKind.Exact, TrueRevisionAt(dateMs)), _replica.RevisionAt(dateMs));
        }

        for (int i = 0; i < changes.Count; i += 101)
        {
            (long dateMs, long revision) = changes[i];
            TimeResponse span = _replica.TimeOf(revision), found = _replica.RevisionAt(dateMs + 1);
            if (dateMs > last - (900 * Day) || span.EarlierMs != 0) Assert.InRange(dateMs, span.EarlierMs, span.LaterMs);
            if (found.Kind == TimeResultKind.Exact) Assert.Equal(revision, found.Revision);
            else Assert.Equal(TrueRevisionAt(found.LaterMs), _replica.RevisionAt(found.LaterMs).Revision);
        }

        Assert.Equal(0, _replica.TimeOf(changes[0].Revision).EarlierMs);
        Assert.InRange(_replica.Snapshot().Where(piece => piece.Section == SnapshotSection.Times).Sum(piece => piece.Bytes.Length), 1, 100_000);

        long TrueRevisionAt(long dateMs) => changes.FindLast(change => change.DateMs <= dateMs).Revision;
    }

    [Fact]
    public void A_replica_that_began_with_a_snapshot_writes_the_same_snapshots_as_one_that_applied_everything()
    {
        _replica.RecordDate(Start);
        for (int i = 0; i < 9000; i++) _replica.Put(after: 600);
        Replica restored = _replica.Copy();
        foreach (Replica replica in new[] { _replica, restored })
        {
            replica.Put(after: 1);
            replica.RecordDate(replica.NowMs - 300);
            for (int i = 0; i < 500; i++) replica.Put(after: 600);
        }

        Assert.Equal(_replica.Snapshot().SelectMany(piece => piece.Bytes), restored.Snapshot().SelectMany(piece => piece.Bytes));
        Assert.Equal(TimeResultKind.Exact, restored.RevisionAt(Start + Minute).Kind);
    }

    [Fact]
    public void Below_feature_level_0_4_no_times_are_recorded_and_revisions_from_then_have_no_time()
    {
        _replica.Level = FeatureLevel.Third;
        _replica.RecordDate(Start);
        long old = _replica.Put(after: Second);
        Assert.DoesNotContain(_replica.Snapshot(), piece => piece.Section == SnapshotSection.Times);
        Assert.Equal(StoreStatus.UpgradeRequired, _replica.Ask(new StoreQuery.RevisionAt(Start)).Status);

        _replica.Level = FeatureLevel.Fourth;
        _replica.RecordDate(Start + Minute);
        _replica.Put(after: Second);

        Assert.Equal(new(TimeResultKind.Span), _replica.TimeOf(old));
        Assert.Equal([old], RevisionsAt(Minute));
    }

    private long[] RevisionsAt(params long[] sinceStartMs) => [.. sinceStartMs.Select(ms => _replica.RevisionAt(Start + ms).Revision)];

    private sealed class Replica
    {
        private readonly KeyValueStore _store = new();
        private readonly Applier _applier;
        private TimeSpan _time = TimeSpan.FromSeconds(1);

        public Replica() => _applier = new Applier(_store, new SessionOptions());

        public FeatureLevel Level { get; set; } = FeatureLevel.Fourth;

        public long NowMs { get; private set; }

        private TimelineRecorder Times => _applier.Times;

        public void Wait(long ms) => (_time, NowMs) = (_time + TimeSpan.FromMilliseconds(ms), NowMs + ms);

        public long RecordDate(long dateMs) => Apply(EntryKind.Noop, EntryDate.Append([], NowMs = dateMs));

        public long Put(long after)
        {
            Wait(after);
            return Apply(EntryKind.Command, new StoreCommand.Transact(Txn.Do(Txn.Put("k", "v"))).Encode().Payload.ToArray());
        }

        public TimeResponse RevisionAt(long dateMs) => Ask(new StoreQuery.RevisionAt(dateMs)).Time!;

        public TimeResponse TimeOf(long revision) => Ask(new StoreQuery.TimeOf(revision)).Time!;

        public StoreResponse Ask(StoreQuery query)
        {
            _applier.Publish();
            return Times.Query(((IStore)_store).Newest, query, _time);
        }

        public List<(SnapshotSection Section, byte[] Bytes)> Snapshot()
        {
            _applier.Publish();
            using SnapshotCapture capture = _applier.Capture(level: Level);
            List<(SnapshotSection, byte[])> pieces = [];
            for (ArrayBufferWriter<byte> piece = new(); capture.WriteNext(piece, out SnapshotSection section); piece.ResetWrittenCount())
                pieces.Add((section, piece.WrittenSpan.ToArray()));
            return pieces;
        }

        public Replica Copy()
        {
            Replica copy = new() { _time = _time, NowMs = NowMs };
            using SnapshotRestore restore = copy._applier.BeginRestore();
            restore.BackupLevel = Level;
            foreach ((SnapshotSection section, byte[] bytes) in Snapshot()) restore.Read(section, bytes);
            copy._applier.Restore(restore, _applier.Applied);
            return copy;
        }

        private long Apply(EntryKind kind, byte[] payload)
        {
            _applier.Apply(new Entry(new LogPosition(1, _applier.AppliedIndex + 1), kind, payload, new EntryStamp(_time, Level)), out _);
            return _applier.AppliedIndex;
        }
    }
}
