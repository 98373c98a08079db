using System.Collections.Immutable;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Invariants.Encodings;
using DEngine.Simulation.Model;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.Workload;

namespace DEngine.Simulation.Invariants.Responses;

/// <summary>The model's state after an entry.</summary>
internal sealed record CommittedState(ModelOutcome Outcome, ModelState Store, int Sessions)
{
    public ImmutableSortedDictionary<string, ModelRecord> Records => Store.Records;

    /// <inheritdoc cref="AccessModel.Administrators"/>
    public long[]? Administrators { get; init; }

    /// <inheritdoc cref="AccessModel.Caller"/>
    public string? Caller { get; init; }

    public bool IsAdministrator(long credentialId) => Administrators?.Contains(credentialId) ?? true;

    public static ModelRecord? Of(KeyValueRecord? record) => record is null
        ? null
        : new(StoreModel.Text(record.Key.Span), StoreModel.Text(record.Value.Span), record.CreateRevision, record.ModifyRevision, record.Version, record.Lease);

    /// <summary>Returns the first difference between a scan's result and this state, or null if there is none.</summary>
    public string? FindDifference(string prefix, IReadOnlyList<KeyValueRecord> found)
    {
        int count = 0;
        foreach (ModelRecord? expected in Records.Values.Where(record => record.Key.StartsWith(prefix, StringComparison.Ordinal)).Append(null))
        {
            ModelRecord? shown = count < found.Count ? Of(found[count++]) : null;
            if (shown != expected) return $"{shown?.ToString() ?? "the end"} where the model has {expected?.ToString() ?? "the end"}";
        }

        return null;
    }
}

/// <summary>
/// Applies the committed log to an empty model store, and keeps every resulting state. The engine's applier gets the same entries and is compared with the
/// model, because most statuses and replies never reach a client.
/// </summary>
internal sealed class CommittedStates
{
    private const int EntriesBetweenScans = 32;
    private const int SmallTreeKeysMax = 64;

    private readonly List<Entry> _entries = [];
    private readonly List<CommittedState> _states = [];
    private readonly List<ulong> _digests = [];
    private readonly StoreModel _records;
    private readonly SessionModel _sessions;
    private readonly WorkloadStore _store;
    private readonly Applier _applier;
    private readonly int _digestSpacing;
    private readonly RunPlan _plan;
    private RunCoverage _contents;
    private int _levels;

    public CommittedStates(RunPlan plan, RunCoverage contents)
    {
        SessionOptions sessions = plan.Node.Sessions;
        (_plan, _store, _digestSpacing, _contents) = (plan, new WorkloadStore(plan.TreeFill), plan.Node.DigestSpacing, contents);
        _applier = new Applier(_store, sessions, _digestSpacing);
        _records = new StoreModel { Limits = plan.Node.Limits };
        _sessions = new SessionModel(_records, sessions.SessionsMax, sessions.RememberedRepliesMax);
        _states.Add(new CommittedState(new(ModelOutcome.Applied, []), _records.State, 0));
    }

    /// <summary>The index of the last entry that is known to be committed.</summary>
    public long LastIndex => _entries.Count;

    /// <summary>The users and roles after the last entry.</summary>
    public AccessModel Access => _records.Access;

    public TimelineChecker Times { get; } = new();

    /// <summary>The positions of the entries, starting at index 1.</summary>
    public List<LogPosition> Positions { get; } = [];

    public LogPosition Last => PositionAt(LastIndex);

    public LogPosition PositionAt(long index) => index == 0 ? LogPosition.Origin : Positions[(int)index - 1];

    public bool Contains(LogPosition position) => position.Index <= LastIndex && PositionAt(position.Index) == position;

    /// <summary>Returns a new instance that has the first <paramref name="count"/> entries of this one.</summary>
    public CommittedStates Prefix(long count)
    {
        // These entries have already been counted, so replay them with separate counters.
        var prefix = new CommittedStates(_plan, new RunCoverage());
        foreach (Entry entry in _entries.Take((int)count)) prefix.OnCommitted(entry);
        prefix._contents = _contents;
        return prefix;
    }

    /// <summary>Applies the next committed entry to the model and to the engine's applier, and compares the results.</summary>
    public void OnCommitted(in Entry entry)
    {
        ApplyStatus status = _applier.Apply(entry, out ReadOnlySpan<byte> reply);
        _records.Begin(entry, reply);
        ModelOutcome outcome = entry.Kind switch
        {
            EntryKind.Command => _sessions.Apply(entry.Index, entry.Payload),
            EntryKind.RegisterSession => _sessions.Open(entry.Index, reply, entry.Payload.Span),
            _ => _states[0].Outcome,
        };
        _entries.Add(entry);
        Positions.Add(entry.Position);
        _states.Add(new CommittedState(outcome, _records.State, _sessions.Count) { Administrators = Access.Administrators, Caller = Access.Caller });
        if (status.ToString() != outcome.Status || !reply.SequenceEqual(outcome.Reply))
            throw new ViolationException($"STORE entry {entry.Index} results in {status} {Convert.ToHexString(reply)}; the model says {outcome}");
        CheckHeader();
        Times.OnCommitted(entry, _records.State.Revision);
        MemoryChecker.OnCommitted(_records.State, _plan.Node.Memory, hasPages: _plan.Pages.PageBytes > 0 && entry.Stamp.Level >= FeatureLevel.Third);
        QuotaChecker.OnCommitted(_records.State, index => At(index).Store);
        QuotaChecker.CheckUsage(_store.Store.Engine.Quotas.Table, _records.State);
        if (_applier.Access.State.Revision == entry.Index) AdmissionChecker.Check(_applier.Access.State, Access);
        _digests.Add(_applier.Digest);
        CountSessions(entry, status);
        if (AccessRejection.In(outcome.Reply) != AccessCheckResult.Allowed) _contents.Add(Quantity.AccessRefusals);
        if (_states[^2].Store is { HasHistory: true } before && _records.State.CompactRevision > before.CompactRevision) _contents.Add(Quantity.Compactions);
        int keys = _records.Records.Count;
        if (keys <= SmallTreeKeysMax && keys != _states[^2].Records.Count) CheckTree();
        if (entry.Index % EntriesBetweenScans != 0) return;
        CheckTree();
        CheckDigests();
        CheckPages(limit: 1 + (int)(entry.Index % 7), bytesMax: 1 + (entry.Index % 97));
    }

    /// <summary>The committed entry at an index, from 1 to <see cref="LastIndex"/>.</summary>
    public Entry EntryAt(long index) => _entries[(int)index - 1];

    /// <summary>The state after the entry at an index, from 0 to <see cref="LastIndex"/>.</summary>
    public CommittedState At(long index) => _states[(int)index];

    /// <summary>Checks the snapshot encoding at the end of a run. See <see cref="SnapshotEncodingChecker"/>.</summary>
    public void CheckEncoding()
    {
        if (LastIndex == 0) return;
        Times.Check(_applier.Times.Current);
        _applier.Publish();
        DeterministicRandom random = new RandomStreams(_plan.Seed).Of(Concern.Encoding);
        using SnapshotCapture capture = _applier.Capture();
        new SnapshotEncodingChecker(_plan, Last).Check(capture, ref random);
    }

    private void CountSessions(in Entry entry, ApplyStatus status)
    {
        if (entry.Kind != EntryKind.Command || !SessionEnvelope.TryRead(entry.Payload.Span, out SessionEnvelope envelope)) return;
        if (status == ApplyStatus.SessionWindowExceeded) _contents.Add(Quantity.WindowsExceeded);
        if (envelope.Closes) _contents.Add(Quantity.SessionsClosed);
        else if (status == ApplyStatus.Applied) _contents.RecordMax(Quantity.SessionCommands, (long)(envelope.Sequence - envelope.AcknowledgedBelow) + 1);
    }

    /// <summary>
    /// Compares the store's header and counts with the model, because no reply shows which leases have ended or what the leader has compacted.
    /// </summary>
    private void CheckHeader()
    {
        (StoreEngine engine, ModelState state) = (((IStore)_store.Store).Engine, _records.State);
        (long, long, long, long) shown = (engine.Header.CompactRevision, engine.Header.Clock.NowMs, engine.Leases.Count, engine.Keys.Live.Count);
        (long, long, long, long) expected = (state.CompactRevision, state.ClockMs, state.Leases.Count, state.Records.Count);
        if (shown != expected)
            throw new ViolationException($"STORE at index {LastIndex} oldest revision, clock, leases and keys are {shown}; the model says {expected}");
    }

    private void CheckTree()
    {
        int levels = _store.Store.Engine.Keys.Validate();
        _contents.RecordMax(Quantity.TreeLevels, levels);
        if (levels < _levels) _contents.Add(Quantity.TreeShrinks);
        _levels = levels;
    }

    /// <summary>Checks that every remembered digest is unchanged, and that the newest digests and the periodically spaced ones are remembered (S2).</summary>
    private void CheckDigests()
    {
        for (int index = 1; index <= LastIndex; index++)
        {
            bool isOwed = LastIndex - index < (index % _digestSpacing == 0 ? _digestSpacing * _digestSpacing / 4 : _digestSpacing);
            if (_applier.TryGetDigest(index, out ulong digest) ? digest != _digests[index - 1] : isOwed)
                throw new ViolationException($"DIG at index {LastIndex} the digest of entry {index} has changed");
        }
    }

    /// <summary>Checks that each page of a scan has as many records as its two limits allow, and at least one.</summary>
    private void CheckPages(int limit, long bytesMax)
    {
        _applier.Publish();
        _applier.Validate();
        ModelRecord[] expected = [.. _records.Records.Values];
        var found = new List<KeyValueRecord>();
        for (bool hasMore = true; hasMore;)
        {
            long bytes = 0;
            int end = found.Count + expected.Skip(found.Count).Take(limit)
                .TakeWhile((record, place) => (bytes += record.Key.Length + record.Value.Length) <= bytesMax || place == 0).Count();
            (long index, hasMore) = ((IKeyValueReader)_store.Store).Scan(default, found.Count == 0 ? default : found[^1].Key.Span, limit, bytesMax, found);
            if (found.Count != end || hasMore != end < expected.Length || index != LastIndex)
                throw new ViolationException(
                    $"SCAN a page at index {index} ends at key {found.Count} (more: {hasMore}); the model says {end} of {expected.Length}");
        }

        if (_states[^1].FindDifference("", found) is { } difference) throw new ViolationException($"STORE at index {LastIndex} there is {difference}");
    }
}
