using System.Collections.Immutable;

namespace DEngine.Core.StateMachine.Services;

/// <summary>A command that is scheduled for a later time.</summary>
/// <param name="Key">The key by which the timer is replaced or cancelled.</param>
/// <param name="Due">
/// The elapsed time after which the timer fires. For a dated timer, it is the date at which the timer fires, in whole milliseconds since 1970.
/// </param>
/// <param name="Sequence">The order in which the timer was set. Timers that are due at the same time fire in this order.</param>
/// <param name="Message">The name of the command. It is empty in a <see cref="JsonStateMachine{TState, TCommand, TReply}"/>.</param>
/// <param name="Json">The JSON of the command. It is never modified.</param>
/// <param name="IsDated">Whether the timer follows the cluster's date instead of its elapsed time.</param>
internal sealed record PendingTimer(string Key, TimeSpan Due, long Sequence, string Message, byte[] Json, bool IsDated = false)
{
    /// <summary>Returns the time until an entry can fire the timer. The result is zero or negative if the timer is due.</summary>
    public TimeSpan LeftAt(ServiceTime now) => IsDated ? Due - TimeSpan.FromMilliseconds(now.DateMs) : now.UntilPast(Due);

    public bool IsDueAt(ServiceTime now) => LeftAt(now) <= TimeSpan.Zero;
}

/// <summary>The pending timers of one state machine. Immutable.</summary>
internal sealed class TimerSet
{
    private static readonly ImmutableSortedSet<PendingTimer> None = ImmutableSortedSet.Create<PendingTimer>(
        Comparer<PendingTimer>.Create(static (one, other) => one.Due != other.Due ? one.Due.CompareTo(other.Due) : one.Sequence.CompareTo(other.Sequence)));

    private readonly ImmutableSortedDictionary<string, PendingTimer> _byKey;
    private readonly ImmutableSortedSet<PendingTimer> _delayed;
    private readonly ImmutableSortedSet<PendingTimer> _dated;

    private TimerSet(ImmutableSortedDictionary<string, PendingTimer> byKey,
        ImmutableSortedSet<PendingTimer> delayed, ImmutableSortedSet<PendingTimer> dated, long nextSequence) =>
        (_byKey, _delayed, _dated, NextSequence) = (byKey, delayed, dated, nextSequence);

    public static TimerSet Empty { get; } = EmptyAt(nextSequence: 0);

    public int Count => _byKey.Count;

    public long NextSequence { get; }

    /// <summary>The timers that follow elapsed time, in the order in which they fire.</summary>
    public IReadOnlyList<PendingTimer> Delayed => _delayed;

    /// <summary>The timers that follow the date, in the order in which they fire.</summary>
    public IReadOnlyList<PendingTimer> Dated => _dated;

    public static TimerSet EmptyAt(long nextSequence) =>
        new(ImmutableSortedDictionary.Create<string, PendingTimer>(StringComparer.Ordinal), None, None, nextSequence);

    /// <summary>Returns the timer that fires next, provided that the date does not jump, or null if there is none.</summary>
    public PendingTimer? NextAt(ServiceTime now) => Earlier(_delayed.Min, _dated.Min, now);

    /// <summary>Returns all timers in the order in which they fire, provided that the date does not jump.</summary>
    public IEnumerable<PendingTimer> InOrderAt(ServiceTime now)
    {
        for ((int delayed, int dated) = (0, 0); Earlier(At(_delayed, delayed), At(_dated, dated), now) is { } next; _ = next.IsDated ? dated++ : delayed++)
            yield return next;

        static PendingTimer? At(ImmutableSortedSet<PendingTimer> timers, int place) => place < timers.Count ? timers[place] : null;
    }

    /// <summary>Adds a timer from a snapshot.</summary>
    public TimerSet Restored(PendingTimer timer) => Add(timer, NextSequence);

    public PendingTimer? Find(string key) => _byKey.GetValueOrDefault(key);

    /// <summary>Adds a timer, replacing any timer with the same key.</summary>
    public TimerSet With(string key, TimeSpan due, string message, byte[] json, bool isDated) =>
        Without(key).Add(new PendingTimer(key, due, NextSequence, message, json, isDated), NextSequence + 1);

    public TimerSet Without(string key) => Find(key) is not { } timer ? this
        : new(_byKey.Remove(key), timer.IsDated ? _delayed : _delayed.Remove(timer), timer.IsDated ? _dated.Remove(timer) : _dated, NextSequence);

    private static PendingTimer? Earlier(PendingTimer? one, PendingTimer? other, ServiceTime now) =>
        one is null || other is null ? one ?? other : (one.LeftAt(now), one.Sequence).CompareTo((other.LeftAt(now), other.Sequence)) < 0 ? one : other;

    private TimerSet Add(PendingTimer timer, long nextSequence) =>
        new(_byKey.Add(timer.Key, timer), timer.IsDated ? _delayed : _delayed.Add(timer), timer.IsDated ? _dated.Add(timer) : _dated, nextSequence);
}
