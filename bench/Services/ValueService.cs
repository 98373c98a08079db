using System.Collections.Immutable;

namespace DEngine.Bench.Services;

/// <summary>A command that does the same work as a put.</summary>
internal sealed record Set(string Key, string Value) : ICommand<bool>;

/// <summary>
/// Sets the timers with a range of numbers, spread over the second that begins at the given cluster time. The reply is the current cluster time.
/// </summary>
internal sealed record SetTimers(int First, int Count, TimeSpan At) : ICommand<TimeSpan>;

internal sealed record CancelTimers(int First, int Count) : ICommand<bool>;

internal sealed record Ring;

/// <param name="Values">The stored values, by key.</param>
/// <param name="Rings">The number of timers that have fired.</param>
/// <param name="LastRingAt">The cluster time at which the last timer fired.</param>
internal sealed record ValueState(ImmutableSortedDictionary<string, string> Values, int Rings, TimeSpan LastRingAt);

internal sealed class ValueService : ReplicatedService<ValueState>
{
    public ValueService()
        : base(new ValueState(ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal), 0, default))
    {
        AddCommand<Set, bool>(static (state, set, _) => (state with { Values = state.Values.SetItem(set.Key, set.Value) }, true)).Expose();
        AddCommand<SetTimers, TimeSpan>(static (state, timers, context) =>
        {
            for (int number = timers.First; number < timers.First + timers.Count; number++)
                context.Schedule($"timer/{number}", timers.At + TimeSpan.FromMilliseconds(number % 1000) - context.Time, new Ring());
            return (state, context.Time);
        });
        AddCommand<CancelTimers, bool>(static (state, timers, context) =>
        {
            for (int number = timers.First; number < timers.First + timers.Count; number++) context.CancelTimer($"timer/{number}");
            return (state, true);
        });
        AddTimer<Ring>(static (state, _, context) => state with { Rings = state.Rings + 1, LastRingAt = context.Time });
    }
}
