using DEngine.Core.Members;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Members.Scripted;

/// <summary>
/// Shorthand for members, directories and entries. Node n has directory 100 + n, its second incarnation, and the address <c>n{n}:1</c>.
/// </summary>
internal static class Roster
{
    public static readonly NodeId N1 = new(1), N2 = new(2), N3 = new(3), N4 = new(4);
    public static readonly HistoryId Formed = new(0, 7, 7);
    public static readonly NodeIdentity OtherDirectory = new(999);

    public static TimeSpan Ms(int milliseconds) => TimeSpan.FromMilliseconds(milliseconds);

    public static NodeIdentity DirectoryOf(uint id) => new(100 + id);

    public static Incarnation IncarnationOf(uint starts) => new(starts, starts, starts == 0 ? FeatureLevel.None : FeatureLevel.Newest);

    public static DirectoryStamp StampOf(uint id, uint incarnation = 2) => new(DirectoryOf(id), IncarnationOf(incarnation), Formed, ProtectsMs: 1000);

    /// <summary>The stamp of a node that has lost its directory.</summary>
    public static DirectoryStamp Wiped => new(OtherDirectory, IncarnationOf(1), HistoryId.None, ProtectsMs: 1000);

    /// <summary>
    /// Parses a membership such as <c>1 2 3w 4lp</c>. The suffixes after a node's digit are <c>l</c> learner, <c>+</c> joining, <c>-</c> leaving,
    /// <c>d</c> demoting, <c>w</c> witness, <c>p</c> promotable, <c>r</c> read-only, <c>?</c> directory unknown, <c>x</c> recorded with another
    /// directory, <c>a</c> no address, and <c>!</c> permanently removed. The prefix <c>new</c> gives the initial membership of a new directory.
    /// </summary>
    public static Membership Parse(string text)
    {
        bool isInitial = text.StartsWith("new ", StringComparison.Ordinal);
        string[] words = text.Split(' ')[(isInitial ? 1 : 0)..];
        IEnumerable<Member> members = words.Where(word => word[^1] != '!').Select(word => ParseMember(isInitial ? word + '?' : word));
        IEnumerable<NodeId> removed = words.Where(word => word[^1] == '!').Select(word => ParseMember(word).Id);
        return isInitial
            ? new Membership(members, isInitial: true)
            : new Membership(members, history: Formed, level: FeatureLevel.OldestServed, removed: removed);
    }

    public static Entry Noop(long term, long index) => new(new LogPosition(term, index), EntryKind.Noop, default);

    public static Entry MembershipEntry(long term, long index, string members) =>
        new(new LogPosition(term, index), EntryKind.Membership, MembershipFormat.Write(Parse(members)));

    private static Member ParseMember(string word)
    {
        bool Has(char mark) => word.Contains(mark, StringComparison.Ordinal);
        uint id = (uint)(word[0] - '0');
        MembershipRole role = Has('l') ? MembershipRole.Learner
            : Has('+') ? MembershipRole.Joining
            : Has('-') ? MembershipRole.Leaving
            : Has('d') ? MembershipRole.Demoting
            : MembershipRole.Voter;
        MemberAttributes attributes = (Has('w') ? MemberAttributes.Witness : default) | (Has('p') ? MemberAttributes.Promotable : default)
            | (Has('r') ? MemberAttributes.ReadOnly : default);
        NodeIdentity directory = Has('?') ? NodeIdentity.None : Has('x') ? OtherDirectory : DirectoryOf(id);
        return new Member(new NodeId(id), role, directory, IncarnationOf(Has('?') ? 0u : 2u), attributes, Has('a') ? null : $"n{id}:1");
    }
}
