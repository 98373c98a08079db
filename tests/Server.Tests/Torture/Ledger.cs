namespace DEngine.Server.Tests.Torture;

/// <summary>
/// The replicated service of the torture test. Each command appends a number to the ledger. The state is a hash of all numbers so far, so a
/// lost, duplicated or reordered command shows in every later reply.
/// </summary>
internal sealed class Ledger : ReplicatedService<Ledger.Head>
{
    public const string ServiceName = "ledger";

    public Ledger()
        : base(new Head(0, 0, 0))
    {
        AddCommand<Enter, Head>((head, enter, context) =>
        {
            if (enter.DelayMs > 0) AskForEcho(enter, context);
            Head next = Add(head, enter.Number, enter.DelayMs > 0 ? 1 : 0, context);
            return (next, next);
        }).Expose();
        AddTimer<Echo>((head, echo, context) => Add(head, -echo.Number, -1, context));
        AddCall<Shout, long>((head, _, result, context) => Add(head, result.Answer, -1, context));
        AddQuery<ReadHead, Head>((head, _) => head).Expose();
        AddEvent<Entered>().Expose();
    }

    public static long Chain(long hash, long number) => unchecked((hash * 1_000_003) + number);

    public static EchoKind EchoOf(long number) => (EchoKind)(Math.Abs(number) % 3);

    /// <summary>The call handler, a stand-in for an external system. It takes the command's delay, and at first fails for some calls.</summary>
    public static async Task<long> RespondAsync(Shout shout, CallAttempt attempt, CancellationToken cancellationToken)
    {
        if (attempt.Number <= shout.Number % 4) throw new IOException("No one answers yet.");
        await Task.Delay(shout.DelayMs, cancellationToken);
        return -long.Parse(attempt.Key, System.Globalization.CultureInfo.InvariantCulture);
    }

    private static void AskForEcho(Enter enter, Core.StateMachine.ApplyContext context)
    {
        string key = $"{enter.Number}";
        if (EchoOf(enter.Number) == EchoKind.Call) context.Call(key, new Shout(enter.Number, enter.DelayMs));
        else if (EchoOf(enter.Number) == EchoKind.Date) context.ScheduleAt(key, enter.Date, new Echo(enter.Number));
        else context.Schedule(key, TimeSpan.FromMilliseconds(enter.DelayMs), new Echo(enter.Number));
    }

    private static Head Add(Head head, long number, int timers, Core.StateMachine.ApplyContext context)
    {
        context.Emit(new Entered(number));
        return new Head(head.Count + 1, Chain(head.Hash, number), head.Timers + timers);
    }

    internal enum EchoKind
    {
        Delay,
        Date,
        Call,
    }

    internal sealed record Head(long Count, long Hash, int Timers);

    /// <summary>
    /// Appends a number to the ledger. If the command has a delay, a timer or an external call later appends the negated number, called its
    /// echo. The number modulo 3 selects a relative timer, a timer at <c>Date</c>, or a call.
    /// </summary>
    internal sealed record Enter(long Number, int DelayMs, DateTimeOffset Date) : ICommand<Head>;

    internal sealed record Echo(long Number);

    internal sealed record Shout(long Number, int DelayMs) : ICall<long>;

    internal sealed record ReadHead : IQuery<Head>;

    internal sealed record Entered(long Number) : IEvent;
}
