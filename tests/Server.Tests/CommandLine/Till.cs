using DEngine.Core.StateMachine;

namespace DEngine.Server.Tests.CommandLine;

/// <summary>
/// A sample application (a cash register) for the tests of <c>dengine machine</c>. Its external call, the handler of the call's result, a
/// timer and an event handler can each be made to fail.
/// </summary>
internal sealed class Till
{
    public const string Name = "till";

    private volatile bool _isFixed;

    /// <summary>What the bank does with a payment.</summary>
    internal enum Bank
    {
        Answers,
        Declines,
        IsAway,
    }

    /// <summary>Each error quotes the caller's text.</summary>
    public EngineServices Services => new()
    {
        StateMachines = { [Name] = () => new Service(this) },
        Events = { [Name] = new StoredEventOptions().AddHandler<Printed>("Printer", (printed, _, _) => throw new IOException($"No paper for {printed.Text}")) },
        Calls =
        {
            [Name] = new CallHandlers().Add<Charge, string>((charge, attempt, _) => charge.Bank switch
            {
                Bank.Answers => Task.FromResult("paid"),
                Bank.Declines => throw new CallFailedException($"\"{attempt.Key}\""),
                _ => throw new IOException($"No bank for {attempt.Key}"),
            }, new() { PauseMin = TimeSpan.FromMilliseconds(10) }),
        },
    };

    /// <summary>Stops timers and results from throwing. This simulates a new release, so no node may be applying one meanwhile.</summary>
    public void Fix() => _isFixed = true;

    internal sealed record Pay(string Key, Bank Bank) : ICommand<bool>;

    internal sealed record RemindAt(string Key, DateTimeOffset Date) : ICommand<bool>;

    internal sealed record Print(string Text) : ICommand<bool>;

    /// <summary>Sets two timers, of which the first halts the service.</summary>
    internal sealed record Halt : ICommand<bool>;

    internal sealed record Exhaust;

    internal sealed record Printed(string Text) : IEvent;

    internal sealed record Charge(Bank Bank) : ICall<string>;

    internal sealed record Remind;

    private sealed class Service : ReplicatedService<int>
    {
        public Service(Till till)
            : base(0)
        {
            Add<Pay>((pay, context) => context.Call(pay.Key, new Charge(pay.Bank)));
            Add<RemindAt>((remind, context) => context.ScheduleAt(remind.Key, remind.Date, new Remind()));
            Add<Print>((print, context) => context.Emit(new Printed(print.Text)));
            Add<Halt>((_, context) =>
            {
                context.Schedule("first", TimeSpan.Zero, new Exhaust());
                context.Schedule("second", TimeSpan.Zero, new Remind());
            });
            AddTimer<Exhaust>((_, _, _) => "".PadLeft(int.MaxValue).Length);
            AddTimer<Remind>((count, _, _) => Next(count));
            AddCall<Charge, string>((count, _, _, _) => Next(count));

            int Next(int count) => till._isFixed ? count + 1 : throw new KeyNotFoundException();
        }

        private void Add<TCommand>(Action<TCommand, ApplyContext> act)
            where TCommand : ICommand<bool> => AddCommand<TCommand, bool>((count, command, context) =>
            {
                act(command, context);
                return (count, true);
            });
    }
}
