using DEngine.Protocol.Primitives;
using DEngine.Simulation.Checking.Histories;

namespace DEngine.Simulation.Invariants.Answers;

/// <summary>
/// The clients' history as one branch of the committed log must explain it. An operation that was answered from another branch has an unknown outcome there:
/// a late copy of its request may have been applied. Every other answer stands, whether it came before the loss or after it.
/// </summary>
internal sealed class BranchHistories(HistoryRecorder history, CommittedBranches branches)
{
    /// <summary>Above the numbers of clients and threads.</summary>
    private const long FirstProcess = 1_000_000;

    private readonly Dictionary<int, (HistoryEvent Invoke, LogPosition Source)> _answers = [];
    private readonly List<(HistoryEvent Invoke, LogPosition Source)> _repeated = [];

    public IEnumerable<History> All => branches.HasForked ? branches.All.Select(Of) : [history.ToHistory()];

    /// <summary>The next event completes the operation of a process, from the state after an entry.</summary>
    public void BeforeAnswer(long process, LogPosition source) => _answers[history.Events.Count] = (history.InvokeOf(process), source);

    /// <summary>A write is sent under a number that an entry has used. It is refused wherever that entry is, and only there.</summary>
    public void OnRepeated(string key, string value, LogPosition used, TimeSpan now) => _repeated.Add((
        new HistoryEvent(
            FirstProcess + _repeated.Count, HistoryEventType.Invoke, HistoryFunction.Write, key, HistoryValue.From(value), default, (long)now.TotalNanoseconds),
        used));

    private History Of(CommittedStates branch)
    {
        // What clients are told after a branch was given up says nothing of it.
        int count = branch == branches.Current ? history.Events.Count : _answers
            .Where(answer => branch.Contains(answer.Value.Source) && !branches.Current.Contains(answer.Value.Source))
            .Select(answer => answer.Key + 1).DefaultIfEmpty().Max();
        List<HistoryEvent> events = [.. history.Events.Take(count)];
        var invokes = new Dictionary<long, int>();
        for (int at = 0; at < count; at++)
        {
            if (events[at].Type == HistoryEventType.Invoke) invokes[events[at].Process] = at;
            if (!_answers.TryGetValue(at, out (HistoryEvent Invoke, LogPosition Source) answer) || branch.Contains(answer.Source)) continue;
            HistoryEventType type = answer.Invoke.Function == HistoryFunction.Read ? HistoryEventType.Fail : HistoryEventType.Info;
            events[invokes[answer.Invoke.Process]] = answer.Invoke;
            events[at] = answer.Invoke with { Type = type, TimeNanoseconds = events[at].TimeNanoseconds };
        }

        // The end may have come between an invoke and the answer that has rewritten it.
        foreach ((int at, (HistoryEvent invoke, _)) in _answers)
        {
            if (at >= count && invokes.TryGetValue(invoke.Process, out int last) && events[last].TimeNanoseconds == invoke.TimeNanoseconds
                && events.FindLastIndex(happened => happened.Process == invoke.Process) == last) events[last] = invoke;
        }

        events.AddRange(_repeated.Where(write => !branch.Contains(write.Source)).Select(write => write.Invoke));
        return History.From(events);
    }
}
