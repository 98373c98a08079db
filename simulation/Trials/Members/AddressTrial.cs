using DEngine.Core.Members;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Machines;

namespace DEngine.Simulation.Trials.Members;

/// <summary>
/// Guests come and expire, members change, and peers name addresses. After each step the routes are those of log, file, peers and guests (Z11), and the
/// network is not told of them without a cause.
/// </summary>
internal sealed class AddressTrial(LoneRaft lone)
{
    private const int Steps = 24;
    private const int GuestsMax = 32;

    private readonly Dice _dice = lone.Dice;

    /// <summary>The one that was used longest ago first.</summary>
    private readonly List<Guest> _guests = [];

    public static void Run(DeterministicRandom random) => new AddressTrial(new LoneRaft(new Dice(random.NextUInt64()), mayLead: false)).Drive();

    public void Drive()
    {
        for (int step = 0; step < Steps; step++)
        {
            (string before, int changes) = (Causes(), lone.Mail.RouteChanges);
            Stir();
            if (before == Causes() && changes != lone.Mail.RouteChanges) throw new ViolationException("OPR the routes are set again, and nothing has changed");
            string routes =
                string.Join("; ", lone.Mail.Routes.OrderBy(route => route.Peer).Select(route => $"{route.Peer} {string.Join(' ', route.Addresses)}"));
            string due = string.Join("; ", DueRoutes());
            if (routes != due) throw new ViolationException($"OPR the routes are {routes}, and should be {due}");
        }
    }

    private void Stir()
    {
        NodeId node = _guests.Count > 0 && _dice.OneIn(2) ? _guests[_dice.Next(_guests.Count)].Node : _dice.Node(PlainMembers.NodesMax + 2);
        string? hint = lone.DrawAddress(node);
        Membership before = lone.Raft.Membership;
        switch (_dice.Next(12))
        {
            case 0 when node != LoneRaft.Self:
                lone.Change(node, lone.StampOf(node) with { Address = hint });
                lone.Admits(node, MessageKind.JoinProbe);
                break;
            case 1:
                lone.Append(2, EntryKind.Membership, MembershipFormat.Write(lone.DrawMembers(mayLead: false)));
                break;
            case 2 when _dice.OneIn(30):
                for (uint id = 10; id < 10 + GuestsMax - 1; id++) Keep(new NodeId(id), "crowd:1");
                return;
            case < 5:
                lone.Now += _dice.Between(1, 6) * LoneRaft.Beat;
                break;
            case < 8 when hint is not null:
                lone.Addresses.Try(node, hint);
                Use(node, hint, isTried: true);
                return;
            default:
                Keep(node, hint);
                return;
        }

        lone.Addresses.Refresh(lone.Now);
        _guests.RemoveAll(guest => lone.Now - guest.UsedAt >= lone.Options.ElectionTimeoutMax);
        foreach (Member left in before.Members.ToArray().Where(member => !lone.Raft.Membership.IsMember(member.Id))) Use(left.Id, left.Address, isTried: false);
    }

    private void Keep(NodeId node, string? hint)
    {
        lone.Addresses.Keep(node, hint);
        Use(node, hint, isTried: false);
    }

    /// <summary>An address that is tried comes first until another is named.</summary>
    private void Use(NodeId node, string? hint, bool isTried)
    {
        Guest guest = _guests.Find(known => known.Node == node) ?? new Guest(node, null, false, default);
        if (isTried || (hint is not null && hint != guest.Hint)) guest = guest with { Hint = hint, IsTried = isTried };
        _guests.RemoveAll(known => known.Node == node);
        _guests.Add(guest with { UsedAt = lone.Now });
        if (_guests.Count > GuestsMax) _guests.RemoveAt(0);
    }

    private string Causes() =>
        $"{lone.Raft.MembershipIndex} {lone.Raft.PeerChanges} "
        + string.Join(' ', _guests.OrderBy(guest => guest.Node).Select(guest => $"{guest.Node.Value} {guest.Hint} {guest.IsTried}"));

    private IEnumerable<string> DueRoutes()
    {
        Member[] named = [.. lone.Raft.Membership.Members, .. lone.Raft.Listed.Members];
        foreach (NodeId node in named.Select(member => member.Id).Union(_guests.Select(guest => guest.Node)).Where(node => node != LoneRaft.Self).Order())
        {
            Guest? guest = _guests.Find(known => known.Node == node);
            List<string?> addresses = [lone.Raft.Membership.Find(node)?.Address, lone.Raft.SaidBy(node).Address, lone.Raft.Listed.Find(node)?.Address];
            addresses.Insert(guest is { IsTried: true } ? 0 : 1, guest?.Hint);
            if (addresses.Any(address => address is not null)) yield return $"{node} {string.Join(' ', addresses.OfType<string>().Distinct())}";
        }
    }

    private sealed record Guest(NodeId Node, string? Hint, bool IsTried, TimeSpan UsedAt);
}
