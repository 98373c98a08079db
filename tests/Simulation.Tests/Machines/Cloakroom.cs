using System.Collections.Immutable;
using System.Text.Json.Serialization;
using DEngine.Core.StateMachine;
using DEngine.Simulation.Machines;

namespace DEngine.Simulation.Tests.Machines;

/// <summary>An application to simulate. A coat can be collected with its ticket, which cannot be guessed, until the ticket expires.</summary>
internal class Cloakroom(TimeSpan keepsFor)
    : JsonStateMachine<ImmutableSortedDictionary<long, TimeSpan>, Cloakroom.Command, Cloakroom.Reply>(
        ImmutableSortedDictionary<long, TimeSpan>.Empty, version: 1)
{
    public enum Outcome
    {
        Kept,
        Returned,
        Expired,
        Unknown,
    }

    /// <summary>Collects the coat that this client has just left, or leaves another one.</summary>
    public static Command Workload(Dice dice, ClientView<ImmutableSortedDictionary<long, TimeSpan>, Command, Reply> client) =>
        client.Replies is [.., (Leave, var reply)] && dice.Next(4) > 0 ? new Collect(reply.Ticket) : new Leave();

    protected override (ImmutableSortedDictionary<long, TimeSpan>, Reply) Apply(
        ImmutableSortedDictionary<long, TimeSpan> coats, Command command, ApplyContext context)
    {
        if (command is not Collect(var ticket))
        {
            ticket = context.Index * 1_000_003;
            Announce(ticket, context);
            return (coats.Add(ticket, context.Time + keepsFor), new Reply(Outcome.Kept, ticket));
        }

        if (!coats.TryGetValue(ticket, out TimeSpan until)) return (coats, new Reply(Outcome.Unknown, ticket));
        return (coats.Remove(ticket), new Reply(context.Time < until ? Outcome.Returned : Outcome.Expired, ticket));
    }

    protected virtual void Announce(long ticket, ApplyContext context) => context.Emit($"coat {ticket} is kept");

    [JsonDerivedType(typeof(Leave), "leave")]
    [JsonDerivedType(typeof(Collect), "collect")]
    public abstract record Command;

    public sealed record Leave : Command;

    public sealed record Collect(long Ticket) : Command;

    public sealed record Reply(Outcome Outcome, long Ticket);
}
