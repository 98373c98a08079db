using DEngine;
using DEngine.Simulation.Machines;
using Xunit;

namespace Tickets.Tests;

public sealed class BoxOfficeTests
{
    [Fact]
    public void No_seat_is_sold_twice_no_card_is_charged_twice_and_no_hold_expires_early_despite_faults()
    {
        var simulation = MachineSimulation.OfService(() => new BoxOffice(), NextCommand, () => new Model().Check)
            .Answer<Charge, Receipt>((dice, charge) => dice.Next(4) == 0 ? throw new CallFailedException("No funds.") : new Receipt($"for {charge.Card}"));
        simulation.Sweep(seeds: 5);

        // Check the coverage, because a simulation proves nothing about cases that it never reached.
        Assert.All(["Held", "Sold", "Declined", "InDoubt", "Released", "Expired"], name => Assert.Contains(name, simulation.Coverage.Events));
        Assert.All(["Hold: null", "Confirm: False"], reply => Assert.Contains(reply, simulation.Coverage.Replies));
    }

    /// <summary>
    /// Picks the next command. A guest with a hold pays, releases it or abandons it, and may retry a payment. Each order uses a different card.
    /// </summary>
    private static object NextCommand(Dice dice, ClientView<Hall, object, object?> guest)
    {
        var next = new Hold(1 + dice.Next(60), dice.Pick("ada", "bob"));
        var order = new Guid(dice.Next(int.MaxValue), 0, 0, new byte[8]);
        return guest.Replies switch
        {
            [.., (Hold hold, Reservation held)] =>
                dice.Pick<object>(new Confirm(hold.Seat, held.Id, order, $"card {order}"), new Release(hold.Seat, held.Id), next),
            [.., (Confirm confirm, true)] => dice.Pick<object>(confirm, new Release(confirm.Seat, confirm.ReservationId), next, next),
            _ => next,
        };
    }

    /// <summary>A reference model that uses only the replies to guests and the bank's actions. It never reads the service's state.</summary>
    private sealed class Model
    {
        private readonly Dictionary<int, (string Guest, Guid Id, TimeSpan Until)> _held = [];
        private readonly Dictionary<int, (string Guest, Confirm Order)> _ordered = [];
        private readonly HashSet<int> _sold = [];

        public void Check(ServiceStep<Hall> step)
        {
            switch (step.Command, step.Reply)
            {
                case (Hold hold, Reservation reservation):
                    Assert.DoesNotContain(hold.Seat, _ordered.Keys);
                    Assert.True(_held.TryAdd(hold.Seat, (hold.Guest, reservation.Id, step.Context.Time + TimeSpan.FromSeconds(hold.Seconds))),
                        "The seat is held twice.");
                    break;
                case (Hold hold, null):
                    Assert.True(_held.ContainsKey(hold.Seat) || _ordered.ContainsKey(hold.Seat), "A hold on a free seat was rejected.");
                    break;
                case (Confirm confirm, bool isTaken):
                    if (IsHeld(confirm.Seat, confirm.ReservationId)) _ordered.Add(confirm.Seat, (EndHold(confirm.Seat), confirm));
                    Assert.Equal(_ordered.GetValueOrDefault(confirm.Seat).Order == confirm, isTaken);
                    Assert.Empty(step.Events);
                    break;
                case (Charge charge, Receipt receipt):
                    Assert.Contains(new CallEffect(step.CallKey!, charge, receipt), step.Effects);
                    Assert.True(_sold.Add(charge.Seat), "The seat is sold twice.");
                    Assert.Equal([new Sold(charge.Seat, _ordered[charge.Seat].Guest)], step.Events);
                    break;
                case (Charge charge, _) when step.Outcome == CallOutcome.Failed:
                    Assert.True(_ordered.Remove(charge.Seat, out var declined));
                    Assert.Equal([new Declined(charge.Seat, declined.Guest, "No funds.")], step.Events);
                    break;
                case (Charge charge, _):
                    Assert.Equal([new InDoubt(charge.Seat, _ordered[charge.Seat].Guest)], step.Events);
                    break;
                case (Release release, bool isReleased):
                    Assert.Equal(IsHeld(release.Seat, release.ReservationId), isReleased);
                    Assert.Equal(isReleased ? [new Released(release.Seat, EndHold(release.Seat))] : [], step.Events);
                    break;
                case (Expire expire, _):
                    Assert.True(_held[expire.Seat].Until <= step.Context.Time, "The hold has expired early.");
                    Assert.Equal([new Expired(expire.Seat, EndHold(expire.Seat))], step.Events);
                    break;
            }

            // No card is charged twice.
            Assert.Distinct(step.Effects.Select(effect => effect.Request));

            // Every hold has a timer, so no hold lasts forever.
            Assert.Equal(_held.Values.Select(hold => hold.Until).Order(), step.Timers.Select(timer => timer.Due));
        }

        private bool IsHeld(int seat, Guid id) => _held.TryGetValue(seat, out var hold) && hold.Id == id;

        private string EndHold(int seat) => _held.Remove(seat, out var hold) ? hold.Guest : throw new InvalidOperationException($"Seat {seat} is not held.");
    }
}
