namespace DEngine.Server.Tests.Torture;

/// <summary>The run's service. Its state is a hash of all numbers that were entered, so a lost, repeated or reordered command shows in every later answer.</summary>
internal sealed class Ledger : ReplicatedService<Ledger.Head>
{
    public const string ServiceName = "ledger";

    public Ledger()
        : base(new Head(0, 0, 0))
    {
        AddCommand<Enter, Head>((head, enter, context) =>
        {
            if (enter.DelayMs > 0) context.Schedule($"{enter.Number}", TimeSpan.FromMilliseconds(enter.DelayMs), new Echo(enter.Number));
            Head next = Add(head, enter.Number, enter.DelayMs > 0 ? 1 : 0, context);
            return (next, next);
        }).Expose();
        AddTimer<Echo>((head, echo, context) => Add(head, -echo.Number, -1, context));
        AddQuery<ReadHead, Head>((head, _) => head).Expose();
        AddEvent<Entered>().Expose();
    }

    public static long Chain(long hash, long number) => unchecked((hash * 1_000_003) + number);

    private static Head Add(Head head, long number, int timers, Core.StateMachine.ApplyContext context)
    {
        context.Emit(new Entered(number));
        return new Head(head.Count + 1, Chain(head.Hash, number), head.Timers + timers);
    }

    internal sealed record Head(long Count, long Hash, int Timers);

    /// <summary>With a delay, a timer enters the negative number afterwards.</summary>
    internal sealed record Enter(long Number, int DelayMs) : ICommand<Head>;

    internal sealed record Echo(long Number);

    internal sealed record ReadHead : IQuery<Head>;

    internal sealed record Entered(long Number) : IEvent;
}
