using System.Collections.Immutable;

namespace DEngine.Golden;

/// <summary>Makes the calls and timers of one customer. The reply counts the orders so far, so a command that is applied twice gives another reply.</summary>
internal sealed record Order(string Customer, DateTimeOffset Soon) : ICommand<int>;

/// <summary>Stands for a release of mended code: the timers and results that have thrown succeed after this command.</summary>
internal sealed record Mend : ICommand<bool>;

internal sealed record ReadLedger : IQuery<Ledger>;

/// <summary>What becomes of a call before the release is killed.</summary>
internal enum Fate
{
    Answered,
    Declined,
    GivenUp,
    Pending,
    ResultThrows,
}

internal sealed record Charge(Fate Fate) : ICall<string>;

internal sealed record Ring(string Key, bool Throws);

internal sealed record Ledger(int Orders, bool IsMended, ImmutableList<string> Results, ImmutableList<string> Rung);

/// <summary>The service with calls in the golden data. Its names and the effects of its commands are stored there, so they never change.</summary>
internal sealed class Shop : ReplicatedService<Ledger>
{
    public const string Name = "shop";

    /// <summary>Each is also a user and a role. The first orders before the snapshot, and the second after it.</summary>
    public static readonly string[] Customers = ["early", "late"];

    private static readonly DateTimeOffset Distant = new(2200, 1, 1, 0, 0, 0, TimeSpan.Zero);

    public Shop()
        : base(new Ledger(0, false, [], []))
    {
        AddCommand<Order, int>((ledger, order, context) =>
        {
            foreach (Fate fate in Enum.GetValues<Fate>()) context.Call($"{order.Customer}/{fate}", new Charge(fate));
            context.ScheduleAt($"{order.Customer}/distant", Distant, new Ring($"{order.Customer}/distant", Throws: false));
            context.ScheduleAt($"{order.Customer}/soon", order.Soon, new Ring($"{order.Customer}/soon", Throws: false));
            context.Schedule($"{order.Customer}/throws", TimeSpan.Zero, new Ring($"{order.Customer}/throws", Throws: true));
            return (ledger with { Orders = ledger.Orders + 1 }, ledger.Orders + 1);
        }).Expose();
        AddCommand<Mend, bool>((ledger, _, _) => (ledger with { IsMended = true }, true));
        AddCall<Charge, string>((ledger, charge, result, _) =>
        {
            if (charge.Fate == Fate.ResultThrows && !ledger.IsMended) throw new InvalidOperationException("This result is not mended yet.");
            string said = result.Outcome switch { CallOutcome.Answered => result.Answer, CallOutcome.Failed => $"{result.Error}", _ => "nothing" };
            return ledger with { Results = ledger.Results.Add($"{result.Key} {result.Outcome}: {said}") };
        });
        AddTimer<Ring>((ledger, ring, _) => ring.Throws && !ledger.IsMended
            ? throw new InvalidOperationException("This timer is not mended yet.")
            : ledger with { Rung = ledger.Rung.Add(ring.Key) });
        AddQuery<ReadLedger, Ledger>((ledger, _) => ledger);
    }

    public static EngineServices ServicesWith(Func<Charge, CallAttempt, CancellationToken, Task<string>> call) => new()
    {
        StateMachines = { [Name] = () => new Shop() },
        Calls = { [Name] = new CallHandlers().Add(call) },
        RequestTimeout = TimeSpan.FromMinutes(1),
    };

    public static DEngineClient Connect(EmbeddedEngine engine, string user) => new(new()
    {
        Endpoints = [engine.Options.Cluster.ListenAddress],
        DiscoversMembers = false,
        RequestTimeout = TimeSpan.FromMinutes(1),
        User = user,
        Password = $"{user}-password",
    });
}
