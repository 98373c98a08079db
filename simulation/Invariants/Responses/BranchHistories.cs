using DEngine.Protocol.Primitives;
using DEngine.Simulation.Checking.Histories;

namespace DEngine.Simulation.Invariants.Responses;

/// <summary>
/// Derives, for each branch of the committed log, the client history that the branch must explain. An operation whose response came from another branch has an
/// unknown outcome on this one, because a delayed copy of its request may have been applied. Every other response remains valid, whether it came before or
/// after the data loss.
/// </summary>
internal sealed class BranchHistories(HistoryRecorder history, CommittedBranches branches)
{
    /// <summary>The first process ID for writes that reuse a sequence number. It is above the IDs of clients and threads.</summary>
    private const long FirstProcess = 1_000_000;

    private readonly Dictionary<int, (HistoryEvent Invoke, LogPosition Source)> _responses = [];
    private readonly List<(HistoryEvent Invoke, LogPosition Source)> _repeated = [];

    public IEnumerable<History> All => branches.HasForked ? branches.All.Select(Of) : [history.ToHistory()];

    /// <summary>
    /// Records that the next event completes the operation of <paramref name="process"/>, with a response from the state after the entry at
    /// <paramref name="source"/>.
    /// </summary>
    public void BeforeResponse(long process, LogPosition source) => _responses[history.Events.Count] = (history.InvokeOf(process), source);

    /// <summary>
    /// Records a write that is sent with a sequence number that an entry has already used. It is rejected on every branch that contains that entry, and only on
    /// those.
    /// </summary>
    public void OnRepeated(string key, string value, LogPosition used, TimeSpan now) => _repeated.Add((
        new HistoryEvent(
            FirstProcess + _repeated.Count, HistoryEventType.Invoke, HistoryFunction.Write, key, HistoryValue.From(value), default, (long)now.TotalNanoseconds),
        used));

    private History Of(CommittedStates branch)
    {
        // Responses that clients receive after a branch was discarded say nothing about that branch.
        int count = branch == branches.Current ? history.Events.Count : _responses
            .Where(response => branch.Contains(response.Value.Source) && !branches.Current.Contains(response.Value.Source))
            .Select(response => response.Key + 1).DefaultIfEmpty().Max();
        List<HistoryEvent> events = [.. history.Events.Take(count)];
        var invokes = new Dictionary<long, int>();
        for (int at = 0; at < count; at++)
        {
            if (events[at].Type == HistoryEventType.Invoke) invokes[events[at].Process] = at;
            if (!_responses.TryGetValue(at, out (HistoryEvent Invoke, LogPosition Source) response) || branch.Contains(response.Source)) continue;
            HistoryEventType type = response.Invoke.Function == HistoryFunction.Read ? HistoryEventType.Fail : HistoryEventType.Info;
            events[invokes[response.Invoke.Process]] = response.Invoke;
            events[at] = response.Invoke with { Type = type, TimeNanoseconds = events[at].TimeNanoseconds };
        }

        // Some responses rewrite their invocation in the recorder, as a read or a compare-and-set. If the branch's history ends before such a response,
        // restore the original invocation.
        foreach ((int at, (HistoryEvent invoke, _)) in _responses)
        {
            if (at >= count && invokes.TryGetValue(invoke.Process, out int last) && events[last].TimeNanoseconds == invoke.TimeNanoseconds
                && events.FindLastIndex(happened => happened.Process == invoke.Process) == last) events[last] = invoke;
        }

        events.AddRange(_repeated.Where(write => !branch.Contains(write.Source)).Select(write => write.Invoke));
        return History.From(events);
    }
}
