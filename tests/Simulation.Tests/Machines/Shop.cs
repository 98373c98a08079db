using System.Collections.Immutable;
using DEngine.Core.StateMachine;
using DEngine.Simulation.Machines;
using Orders = System.Collections.Immutable.ImmutableSortedDictionary<int, DEngine.Simulation.Tests.Machines.Shop.Order>;

namespace DEngine.Simulation.Tests.Machines;

/// <summary>
/// A sample service for the simulation tests, into which a <c>Flaw</c> can be planted. It holds an order up to and including its deadline, and
/// charges for it once. Version 2 gives each hold a round number, and ignores a timer that carries a different one.
/// </summary>
internal sealed class Shop : ReplicatedService<Orders>
{
    private static readonly TimeSpan HoldTime = TimeSpan.FromMinutes(10);

    private readonly Flaw _flaw;

    public Shop(Flaw flaw = Flaw.None, int version = 1)
        : base(ImmutableSortedDictionary<int, Order>.Empty, version)
    {
        _flaw = flaw;
        AddCommand<Hold, bool>((orders, hold, context) =>
            orders.ContainsKey(hold.Id) ? (orders, false)
            : (Held(orders, hold.Id, new Order(Status.Held, context.Time + HoldTime, context.Version > 1 ? 1 : 0), context), true));
        AddCommand<Pay, bool>(BeginPayment);
        AddQuery<IsHeld, bool>((orders, query, context) =>
            orders.GetValueOrDefault(query.Id) is { Status: Status.Held } order && (flaw == Flaw.QueryIgnoresTime || context.Time <= order.Until));
        AddTimer<Expire>((orders, expire, _) => orders[expire.Id].Round == expire.Round ? With(orders, expire.Id, Status.Expired) : orders);
        AddCall<Charge, Receipt>(EndPayment).GiveUpAfter(TimeSpan.FromMinutes(5));
    }

    internal enum Flaw
    {
        None,
        RefusesAtDeadline,
        QueryIgnoresTime,
        RaiseForgetsTimers,
        KeyFromGuid,
        KeyFromCounter,
        KeyFromIndex,
        NewKeyAfterUnknown,
    }

    internal enum Status
    {
        Held,
        Expired,
        Paying,
        Paid,
        Declined,
    }

    public static object Workload(Dice dice, ClientView<Orders, object, object?> client) =>
        client.Replies.LastOrDefault(reply => reply.Command is not IsHeld) is (Hold hold, true)
            ? dice.Next(4) switch { 0 => new IsHeld(hold.Id), 1 => new Hold(dice.Next(1_000_000)), _ => new Pay(hold.Id) }
            : new Hold(dice.Next(1_000_000));

    public static Receipt Bank(Dice dice, Charge charge) =>
        dice.Next(8) == 0 ? throw new CallFailedException("declined") : new Receipt(charge.Id, dice.Next(1_000_000));

    public static Action<ServiceStep<Orders>> CreateModel()
    {
        Dictionary<int, TimeSpan> held = [];
        return step =>
        {
            bool IsPayable(int id) => held.TryGetValue(id, out TimeSpan until) && step.Context.Time <= until;
            switch (step.Command, step.Reply)
            {
                case (Hold hold, true):
                    held.Add(hold.Id, step.Context.Time + HoldTime);
                    break;
                case (Pay pay, bool isTaken):
                    Assert.True(isTaken == IsPayable(pay.Id), "a payment is judged wrongly");
                    if (isTaken) held.Remove(pay.Id);
                    break;
                case (IsHeld query, bool isHeld):
                    Assert.True(isHeld == IsPayable(query.Id), "a query is answered wrongly");
                    break;
                case (Expire expire, _):
                    Assert.True(held.Remove(expire.Id) && step.State[expire.Id].Status == Status.Expired, "a hold outlives its timer");
                    break;
                case (Charge charge, Receipt receipt):
                    Assert.True(step.Effects.Contains(new(step.CallKey!, charge, receipt)), "an order is not charged once: it gets the receipt of another");
                    break;
            }

            Assert.Equal(step.State.Values.Count(order => order.Status == Status.Paying), step.PendingCalls.Count);
            Assert.True(step.Effects.CountBy(effect => effect.Request).All(charged => charged.Value == 1), "an order is not charged once, but twice");
        };
    }

    protected override Orders OnVersionRaised(Orders state, int previousVersion, ApplyContext context)
    {
        foreach ((int id, Order order) in state.Where(pair => pair.Value.Status == Status.Held))
            state = _flaw == Flaw.RaiseForgetsTimers ? state.SetItem(id, order with { Round = 1 }) : Held(state, id, order with { Round = 1 }, context);
        return state;
    }

    private static Orders With(Orders orders, int id, Status status) => orders.SetItem(id, orders[id] with { Status = status });

    private static Orders Held(Orders orders, int id, Order order, ApplyContext context)
    {
        context.Schedule($"hold/{id}", order.Until - context.Time, new Expire(id, order.Round));
        return orders.SetItem(id, order);
    }

    private (Orders, bool) BeginPayment(Orders orders, Pay pay, ApplyContext context)
    {
        if (orders.GetValueOrDefault(pay.Id) is not { Status: Status.Held } order || context.Time > order.Until) return (orders, false);
        if (_flaw == Flaw.RefusesAtDeadline && context.Time == order.Until) return (orders, false);
        string key = _flaw switch
        {
            Flaw.KeyFromGuid => $"{context.NewGuid()}",
            Flaw.KeyFromCounter => $"{orders.Values.Count(other => other.Status >= Status.Paying)}",
            Flaw.KeyFromIndex => $"{context.Index}",
            _ => $"order/{pay.Id}",
        };
        context.CancelTimer($"hold/{pay.Id}");
        context.Call(key, new Charge(pay.Id));
        return (With(orders, pay.Id, Status.Paying), true);
    }

    private Orders EndPayment(Orders orders, Charge charge, CallResult<Receipt> result, ApplyContext context)
    {
        if (result.Outcome != CallOutcome.Unknown) return With(orders, charge.Id, result.Outcome == CallOutcome.Answered ? Status.Paid : Status.Declined);
        context.Call(_flaw == Flaw.NewKeyAfterUnknown ? $"{result.Key}/again" : result.Key, charge);
        return orders;
    }

    internal sealed record Order(Status Status, TimeSpan Until, int Round = 0);

    internal sealed record Hold(int Id) : ICommand<bool>;

    internal sealed record Pay(int Id) : ICommand<bool>;

    internal sealed record IsHeld(int Id) : IQuery<bool>;

    internal sealed record Expire(int Id, int Round = 0);

    internal sealed record Charge(int Id) : ICall<Receipt>;

    internal sealed record Receipt(int Id, int Number);
}
