using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Services;

/// <summary>The calls that wait for a repeat. Those that are due stand in two orders: by how long they have been due, and by their chance to succeed.</summary>
internal sealed class RepeatLine
{
    private static readonly Comparer<TriedCall> ByDueTime = Comparer<TriedCall>.Create(static (one, other) =>
        one.Since != other.Since ? one.Since.CompareTo(other.Since) : PendingCalls.ByAge.Compare(one.Call.Id, other.Call.Id));

    /// <summary>The call with the fewest failures is likeliest to succeed. Among equals it is the newest, for which a caller may still wait.</summary>
    private static readonly Comparer<TriedCall> ByChance = Comparer<TriedCall>.Create(static (one, other) =>
        one.Failures != other.Failures ? one.Failures.CompareTo(other.Failures) : PendingCalls.ByAge.Compare(other.Call.Id, one.Call.Id));

    private readonly SortedSet<TriedCall> _pausing = new(ByDueTime);
    private readonly SortedSet<TriedCall> _dueByTime = new(ByDueTime);
    private readonly SortedSet<TriedCall> _dueByChance = new(ByChance);

    /// <summary>When the first call is due, or was; null: none waits.</summary>
    public TimeSpan? FirstDueAt => (_dueByTime.Min ?? _pausing.Min)?.Since;

    /// <param name="tried">Its due time and its failures must not change while it is in the line.</param>
    public void Add(TriedCall tried) => _pausing.Add(tried);

    public void Remove(TriedCall tried)
    {
        if (_dueByTime.Remove(tried)) _dueByChance.Remove(tried);
        else _pausing.Remove(tried);
    }

    /// <summary>Takes the call that has been due longest, or the due call that is likeliest to succeed. Null: none is due.</summary>
    public TriedCall? Take(TimeSpan now, bool dueLongest)
    {
        while (_pausing.Min is { } first && first.Since <= now)
        {
            _pausing.Remove(first);
            _dueByTime.Add(first);
            _dueByChance.Add(first);
        }

        Invariant.Holds(_dueByTime.Count == _dueByChance.Count, "a due call stands in both orders (U12)", _dueByTime.Count, _dueByChance.Count);
        if ((dueLongest ? _dueByTime : _dueByChance).Min is not { } next) return null;
        Remove(next);
        return next;
    }
}
