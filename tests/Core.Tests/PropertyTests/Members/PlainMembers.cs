using System.Text;
using DEngine.Core.Members;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Tests.Shared;

namespace DEngine.Core.Tests.PropertyTests.Members;

/// <summary>A configuration as plain lists, possibly an invalid one. Its encoding follows the documented layout.</summary>
internal sealed record PlainMembers(Member[] Members, HistoryId History, FeatureLevel Level, AcceptedLoss[] Losses, NodeId[] Removed, bool IsInitial = false)
{
    public const int NodesMax = 6;
    public const int AddressBytesMax = 259;

    public NodeId[] Voters => WithRole(MembershipRole.Voter, MembershipRole.Joining);

    /// <summary>The same as <see cref="Voters"/>, unless the configuration is joint.</summary>
    public NodeId[] OldVoters => WithRole(MembershipRole.Voter, MembershipRole.Leaving, MembershipRole.Demoting);

    public bool IsJoint => !Voters.SequenceEqual(OldVoters);

    public bool IsValid =>
        Voters.Length > 0 && OldVoters.Length > 0 && Level.Value <= FeatureLevel.Newest.Value && !Removed.Contains(NodeId.None)
        && Members.Select(member => member.Id.Value).Prepend(0u).Zip(Members, (before, member) => before < member.Id.Value).All(ascends => ascends)
        && Members.All(member => (int)member.Role <= 4 && (int)member.Attributes <= 7 && Encoding.UTF8.GetByteCount(member.Address ?? "") <= AddressBytesMax);

    public static PlainMembers Of(Membership membership) =>
        new([.. membership.Members], membership.History, membership.Level, [.. membership.Losses.All], [.. membership.Removed], membership.IsInitial);

    /// <summary>Generates a valid configuration.</summary>
    public static PlainMembers Generate(TestDice dice)
    {
        int roles = dice.OneOf(2, 5);
        while (true)
        {
            var list = new PlainMembers(
                [.. dice.Nodes(NodesMax, dice.Between(1, 4)).Select(id => GenerateMember(dice, id, roles))], GenerateHistory(dice),
                dice.OneOf(FeatureLevel.None, FeatureLevel.First), GenerateLosses(dice), dice.Nodes(NodesMax, 6));
            if (list.IsValid) return list;
        }
    }

    public static HistoryId GenerateHistory(TestDice dice) => new((ulong)dice.Below(3), (ulong)dice.Below(3), (ulong)dice.Below(3));

    public static AcceptedLoss[] GenerateLosses(TestDice dice) =>
        [.. Enumerable.Range(1, dice.OneOf(0, 0, 1, 2)).Select(term => new AcceptedLoss(term, new LogPosition(term, dice.Between(1, 9))))];

    public static Incarnation GenerateIncarnation(TestDice dice) =>
        new((uint)dice.Below(4), (uint)dice.Below(2), FeatureLevel.From((ushort)dice.OneOf(0, 1, 1, 1, 2)));

    public static Member GenerateMember(TestDice dice, NodeId id, int roles) => new(
        id, (MembershipRole)dice.Below(roles), new NodeIdentity((ulong)dice.Below(3)),
        GenerateIncarnation(dice), (MemberAttributes)dice.OneOf(0, 0, 0, 1, 2, 4, 6),
        dice.OneIn(2) ? null : new string('a', dice.OneOf(1, 2, 3, AddressBytesMax)));

    public bool IsQuorum(Func<NodeId, bool> agrees) => 2 * Voters.Count(agrees) > Voters.Length && 2 * OldVoters.Count(agrees) > OldVoters.Length;

    public bool HasQuorumsOf(PlainMembers other) => Voters.SequenceEqual(other.Voters) && OldVoters.SequenceEqual(other.OldVoters);

    /// <summary>Compares two configurations. Like <see cref="Incarnation"/>, it ignores what is known about the members' binaries.</summary>
    public bool IsSameAs(PlainMembers other) =>
        (History, Level, IsInitial) == (other.History, other.Level, other.IsInitial) && Members.SequenceEqual(other.Members)
        && Losses.SequenceEqual(other.Losses) && Removed.SequenceEqual(other.Removed);

    public Membership Build() => new(Members, IsInitial, History, Level, Losses.Aggregate(default(AcceptedLosses), (all, loss) => all.With(loss)), Removed);

    public byte[] ToBytes()
    {
        List<byte> bytes = [3];
        Add(2, Level.Value, (ulong)Members.Length);
        Add(8, History.Backup, History.Root, History.Branch);
        foreach (Member member in Members)
        {
            byte[] address = Encoding.UTF8.GetBytes(member.Address ?? "");
            Add(4, member.Id.Value);
            Add(1, (ulong)member.Role, (ulong)member.Attributes);
            Add(8, member.Identity.Value);
            Add(4, member.Incarnation.Starts, member.Incarnation.Nonce);
            Add(2, member.Incarnation.Level.Value, (ulong)address.Length);
            bytes.AddRange(address);
        }

        if (Losses.Length + Removed.Length > 0) Add(1, (ulong)Losses.Length);
        foreach (AcceptedLoss loss in Losses) Add(8, (ulong)loss.Term, (ulong)loss.Kept.Term, (ulong)loss.Kept.Index);
        if (Removed.Length > 0) Add(1, (ulong)Removed.Length);
        foreach (NodeId node in Removed) Add(4, node.Value);
        return [.. bytes];

        void Add(int size, params ReadOnlySpan<ulong> numbers)
        {
            foreach (ulong number in numbers)
            {
                for (int i = 0; i < size; i++) bytes.Add((byte)(number >> (8 * i)));
            }
        }
    }

    public override string ToString() =>
        $"[{string.Join(", ", Members.Select(member => $"{member.Id} {member.Role} {member.Attributes} at {member.Address}"))}; "
        + $"removed {string.Join(' ', Removed)}]";

    private NodeId[] WithRole(params MembershipRole[] roles) =>
        [.. Members.Where(member => Array.IndexOf(roles, member.Role) >= 0).Select(member => member.Id)];
}
