using System.Collections.Immutable;

namespace DEngine.Core.StateMachine.Services;

/// <summary>A command that waits for its time.</summary>
/// <param name="Key">By which it is replaced or cancelled.</param>
/// <param name="Due">The elapsed time after which it fires. Of a dated timer: the date at which it fires, as the whole milliseconds since 1970.</param>
/// <param name="Sequence">Timers that are due at the same time fire in the order in which they were set.</param>
/// <param name="Message">The name of the command; empty in a <see cref="JsonStateMachine{TState, TCommand, TReply}"/>.</param>
/// <param name="Json">The command. Never changed.</param>
/// <param name="IsDated">It follows the cluster's date, and not its elapsed time.</param>
internal sealed record PendingTimer(string Key, TimeSpan Due, long Sequence, string Message, byte[] Json, bool IsDated = false)
{
    /// <summary>How long until an entry can fire it; zero or less: it is due.</summary>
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

    private TimerSet(ImmutableSortedDictionary<string, PendingTimer> byKey, ImmutableSortedSet<PendingTimer> delayed, ImmutableSortedSet<PendingTimer> dated, long nextSequence) =>
        (_byKey, _delayed, _dated, NextSequence) = (byKey, delayed, dated, nextSequence);

    public static TimerSet Empty { get; } = EmptyAt(nextSequence: 0);

    public int Count => _byKey.Count;

    public long NextSequence { get; }

    /// <summary>The timers that follow elapsed time, in the order in which they fire.</summary>
    public IReadOnlyList<PendingTimer> Delayed => _delayed;

    /// <summary>The timers that follow the date, in the order in which they fire.</summary>
    public IReadOnlyList<PendingTimer> Dated => _dated;

    public static TimerSet EmptyAt(long nextSequence) => new(ImmutableSortedDictionary.Create<string, PendingTimer>(StringComparer.Ordinal), None, None, nextSequence);

    /// <summary>The timer that fires next unless the date steps; null: there is none.</summary>
    public PendingTimer? NextAt(ServiceTime now) => Earlier(_delayed.Min, _dated.Min, now);

    /// <summary>All timers, in the order in which they fire unless the date steps.</summary>
    public IEnumerable<PendingTimer> InOrderAt(ServiceTime now)
    {
        for ((int delayed, int dated) = (0, 0); Earlier(At(_delayed, delayed), At(_dated, dated), now) is { } next; _ = next.IsDated ? dated++ : delayed++) yield return next;

        static PendingTimer? At(ImmutableSortedSet<PendingTimer> timers, int place) => place < timers.Count ? timers[place] : null;
    }

    /// <summary>Adds a timer from a snapshot.</summary>
    public TimerSet Restored(PendingTimer timer) => Add(timer, NextSequence);

    public PendingTimer? Find(string key) => _byKey.GetValueOrDefault(key);

    /// <summary>Replaces the timer that has this key.</summary>
    public TimerSet With(string key, TimeSpan due, string message, byte[] json, bool isDated) =>
        Without(key).Add(new PendingTimer(key, due, NextSequence, message, json, isDated), NextSequence + 1);

    public TimerSet Without(string key) => Find(key) is not { } timer ? this
        : new(_byKey.Remove(key), timer.IsDated ? _delayed : _delayed.Remove(timer), timer.IsDated ? _dated.Remove(timer) : _dated, NextSequence);

    private static PendingTimer? Earlier(PendingTimer? one, PendingTimer? other, ServiceTime now) =>
        one is null || other is null ? one ?? other : (one.LeftAt(now), one.Sequence).CompareTo((other.LeftAt(now), other.Sequence)) < 0 ? one : other;

    private TimerSet Add(PendingTimer timer, long nextSequence) =>
        new(_byKey.Add(timer.Key, timer), timer.IsDated ? _delayed : _delayed.Add(timer), timer.IsDated ? _dated.Add(timer) : _dated, nextSequence);
}
