namespace DEngine.Bench.Library.Nodes;

internal sealed record Increment(string Padding) : ICommand<long>
{
    /// <summary>A command whose JSON has as many bytes as a command of <see cref="CounterMachine"/>.</summary>
    public static Increment Padded() => new(new string('.', ICounterNode.CommandBytes - """{"padding":""}""".Length));
}

internal sealed record CounterState(long Count);

/// <summary>Counts commands, and replies with the count.</summary>
internal sealed class CounterService : ReplicatedService<CounterState>
{
    public CounterService()
        : base(new CounterState(0)) =>
        AddCommand<Increment, long>(static (state, _, _) => (new CounterState(state.Count + 1), state.Count + 1));
}
