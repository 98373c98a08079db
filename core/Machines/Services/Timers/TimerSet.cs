using System.Collections.Immutable;

namespace DEngine.Core.StateMachine.Services;

/// <summary>A command that waits for its time.</summary>
/// <param name="Key">By which it is replaced or cancelled.</param>
/// <param name="Due">It fires with an entry whose time is later than this. Times are cut to milliseconds, so an equal one could be early.</param>
/// <param name="Sequence">Timers that are due at the same time fire in the order in which they were set.</param>
/// <param name="Message">The name of the command; empty in a <see cref="JsonStateMachine{TState, TCommand, TReply}"/>.</param>
/// <param name="Json">The command. Never changed.</param>
internal sealed record PendingTimer(string Key, TimeSpan Due, long Sequence, string Message, byte[] Json)
{
    public bool IsDueAt(TimeSpan time) => Due < time;
}

/// <summary>The pending timers of one state machine. Immutable.</summary>
internal sealed class TimerSet
{
    private static readonly Comparer<PendingTimer> FiringOrder =
        Comparer<PendingTimer>.Create(static (one, other) => one.Due != other.Due ? one.Due.CompareTo(other.Due) : one.Sequence.CompareTo(other.Sequence));

    private readonly ImmutableSortedDictionary<string, PendingTimer> _byKey;
    private readonly ImmutableSortedSet<PendingTimer> _inOrder;

    private TimerSet(ImmutableSortedDictionary<string, PendingTimer> byKey, ImmutableSortedSet<PendingTimer> inOrder, long nextSequence) =>
        (_byKey, _inOrder, NextSequence, Earliest) = (byKey, inOrder, nextSequence, inOrder.Min);

    public static TimerSet Empty { get; } = EmptyAt(nextSequence: 0);

    public int Count => _inOrder.Count;

    public long NextSequence { get; }

    /// <summary>Null: there is none.</summary>
    public PendingTimer? Earliest { get; }

    /// <summary>In the order in which they fire.</summary>
    public IReadOnlyList<PendingTimer> All => _inOrder;

    public static TimerSet EmptyAt(long nextSequence) =>
        new(ImmutableSortedDictionary.Create<string, PendingTimer>(StringComparer.Ordinal), ImmutableSortedSet.Create<PendingTimer>(FiringOrder), nextSequence);

    /// <summary>Adds a timer from a snapshot.</summary>
    public TimerSet Restored(PendingTimer timer) => new(_byKey.Add(timer.Key, timer), _inOrder.Add(timer), NextSequence);

    public PendingTimer? Find(string key) => _byKey.GetValueOrDefault(key);

    /// <summary>Replaces the timer that has this key.</summary>
    public TimerSet With(string key, TimeSpan due, string message, byte[] json)
    {
        var timer = new PendingTimer(key, due, NextSequence, message, json);
        ImmutableSortedSet<PendingTimer> others = Find(key) is { } replaced ? _inOrder.Remove(replaced) : _inOrder;
        return new TimerSet(_byKey.SetItem(key, timer), others.Add(timer), NextSequence + 1);
    }

    public TimerSet Without(PendingTimer timer) => new(_byKey.Remove(timer.Key), _inOrder.Remove(timer), NextSequence);

    /// <summary>How many timers are due at a time, counted up to a limit.</summary>
    public int CountDue(TimeSpan time, int countMax) => _inOrder.Take(countMax).TakeWhile(timer => timer.IsDueAt(time)).Count();
}
