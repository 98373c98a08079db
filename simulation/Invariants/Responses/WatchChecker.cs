using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;
using DEngine.Simulation.Model;

namespace DEngine.Simulation.Invariants.Responses;

/// <summary>
/// Checks one watch, using the production cursor. Each batch must contain exactly the model's events since the previous batch, all from one revision. Events
/// are therefore ordered, unique, atomic and complete wherever the watch resumes, and a progress notification is never ahead of them.
/// </summary>
/// <param name="clientName">The watcher's name, for error messages.</param>
/// <param name="asked">The request that started the watch.</param>
internal sealed class WatchChecker(string clientName, WatchRequest asked)
{
    /// <summary>
    /// The number of non-matching changes after which the cursor switches from scanning the history to searching it. It is so low that even the short
    /// histories of a simulation are searched.
    /// </summary>
    private const int MissesMax = 1;

    private readonly WatchRequest _asked = asked;
    private WatchRequest _resumeRequest = asked;
    private WatchCursor _cursor = new(asked, MissesMax);

    /// <summary>The first revision that has not been delivered.</summary>
    private long _next = asked.Options.FromRevision;

    /// <summary>The number of events that have been delivered.</summary>
    public int Events { get; private set; }

    /// <summary>Resumes the watch as if on another node, using what the watcher knows from its last batch.</summary>
    public void Resume() => _cursor = new WatchCursor(_resumeRequest, MissesMax);

    public void AskForProgress(CommittedStates states, PublishedRoot root)
    {
        // A node that has not caught up with the watch has no progress to report.
        if (_cursor.NextRevision - 1 <= root.AppliedIndex) Check(states, root.AppliedIndex, _cursor.Progress());
    }

    /// <summary>Reads and checks all events that a state has for the watch.</summary>
    /// <returns>False if the watch has ended for a valid reason.</returns>
    public bool Read(CommittedStates states, PublishedRoot root)
    {
        do
        {
            List<WatchBatch> batches = [];
            long before = _cursor.NextRevision;
            StoreStatus status = _cursor.Read(root, batches);
            if (status is StoreStatus.Compacted or StoreStatus.UpgradeRequired && status == states.At(root.AppliedIndex).Store.StatusOf(_next)) return false;
            if (status != StoreStatus.Ok) throw Violation($"ends as {status} at index {root.AppliedIndex}, which is incorrect");
            foreach (WatchBatch batch in batches) Check(states, root.AppliedIndex, batch);
            if (_cursor.NextRevision == before) break;
        }
        while (_cursor.IsBehind(root));

        return Expected(states, root.AppliedIndex).FirstOrDefault() is { } missed
            ? throw Violation($"has read all of index {root.AppliedIndex}, but lacks {missed}")
            : true;
    }

    public void Check(CommittedStates states, long appliedIndex, WatchBatch batch)
    {
        if (batch.Revision > appliedIndex || batch.Revision < _next - (batch.Events.Count == 0 ? 1 : 0))
            throw Violation($"gets revision {batch.Revision} from a node at index {appliedIndex}");
        ModelEvent[] expected = [.. Expected(states, batch.Revision)];
        ModelEvent[] shown =
            [.. batch.Events.Select(
                change => new ModelEvent(QueryChecker.RecordOf(change.Entry), change.Previous is { } old ? QueryChecker.RecordOf(old) : null))];
        if (!shown.SequenceEqual(expected)
            || batch.Events.Any(change => change.Entry.Revision != batch.Revision || change.Type == KeyEventType.Put == (change.Entry.Version == 0)))
            throw Violation(
                $"gets [{string.Join(", ", shown.AsEnumerable())}] as revision {batch.Revision}; the model has [{string.Join(", ", expected.AsEnumerable())}]");
        (_next, _resumeRequest) = (batch.Revision + 1, _resumeRequest.After(batch));
        Events += shown.Length;
    }

    private IEnumerable<ModelEvent> Expected(CommittedStates states, long through)
    {
        (KeyRange keys, KeyWatchOptions options) = _asked;
        for (long revision = _next; revision <= through; revision++)
        {
            foreach (ModelEvent change in states.At(revision).Store.Events)
            {
                if (ModelState.Covers(keys, change.Record.Key) && !(change.IsDeletion ? options.SkipDeletes : options.SkipPuts))
                    yield return options.WithPrevious ? change : change with { Previous = null };
            }
        }
    }

    private ViolationException Violation(string what) => new($"WATCH {clientName}, who waits for revision {_next}, {what}");
}
