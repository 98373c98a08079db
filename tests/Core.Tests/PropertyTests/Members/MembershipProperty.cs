using DEngine.Core.Members;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Tests.Shared;
using Xunit.Sdk;

namespace DEngine.Core.Tests.PropertyTests.Members;

/// <summary>Compares random configurations with plain lists: queries, equality, encoding with and without corruption, and history.</summary>
internal static class MembershipProperty
{
    private const int Rounds = 8;

    public static void Run(DeterministicRandom random)
    {
        var dice = new TestDice(random);
        var list = PlainMembers.Generate(dice);
        CheckQueries(list, list.Build(), dice);
        for (int round = 0; round < Rounds; round++)
        {
            PlainMembers other = Vary(list, dice);
            if (other.IsValid) CheckPair(list, other);
            CheckBytes(other.ToBytes(), other.IsValid);
            CheckBytes(Corrupt(list.ToBytes(), dice), isSound: null);
        }

        TryHistory(dice);
    }

    public static void CheckQueries(PlainMembers list, Membership built, TestDice dice)
    {
        Expect(PlainMembers.Of(built).IsSameAs(list), "is not what it was made of", list);
        Expect(MembershipFormat.Write(built).AsSpan().SequenceEqual(list.ToBytes()), "is not written as documented", list);
        for (var node = new NodeId(1); node.Value <= PlainMembers.NodesMax; node = new NodeId(node.Value + 1))
        {
            bool isMember = list.Members.Any(member => member.Id == node);
            Expect(built.WasRemoved(node) == (list.Removed.Contains(node) && !isMember), $"is wrong about the removal of {node}", list);
            Expect(built.IsAlone(node) == list.IsQuorum(voter => voter == node), $"is wrong about {node} as a quorum", list);
        }

        // A member that has not been heard from is assumed to support only the first feature level.
        int level =
            list.Members.Select(member => member.Incarnation.IsNone ? FeatureLevel.First : member.Incarnation.Level).Append(FeatureLevel.Newest).Min().Value;
        Expect(Membership.LevelOf(built.Members).Value == level, "has another level than all members know", list);

        var stamp = new DirectoryStamp(new NodeIdentity((ulong)dice.Below(3)), PlainMembers.GenerateIncarnation(dice), HistoryId.None);
        foreach ((Member before, Member after) in list.Members.Zip(built.WithDirectories(_ => stamp, list.History).Members.ToArray()))
        {
            bool isFirst = before.Identity.IsNone && !stamp.Directory.IsNone;
            bool isLater = !stamp.Directory.IsNone && before.Identity == stamp.Directory && before.Incarnation.Starts < stamp.Incarnation.Starts;
            Member due = isFirst || isLater ? before with { Identity = stamp.Directory, Incarnation = stamp.Incarnation } : before;
            Expect(after == due, $"makes {after} of {before} when it hears {stamp}", list);
        }
    }

    private static void CheckPair(PlainMembers list, PlainMembers other)
    {
        (Membership left, Membership right) = (list.Build(), other.Build());
        Expect(left.Equals(right) == list.IsSameAs(other), $"is wrong about being equal to {other}", list);
        Expect(left.HasQuorumsOf(right) == list.HasQuorumsOf(other), $"is wrong about having the quorums of {other}", list);
        Expect(!left.Equals(null), "is equal to nothing", list);
    }

    /// <summary>Each configuration has exactly one encoding, so a decoded configuration must be valid and must encode to the same bytes.</summary>
    private static void CheckBytes(byte[] bytes, bool? isSound)
    {
        PlainMembers? read = MembershipFormat.TryRead(bytes) is { } membership ? PlainMembers.Of(membership) : null;
        bool isRight = read is null ? isSound != true : read.IsValid && read.ToBytes().AsSpan().SequenceEqual(bytes);
        if (!isRight) throw new XunitException($"{Convert.ToHexString(bytes)} is read as {read?.ToString() ?? "no configuration"}");
        int level = bytes is [>= 3, var low, var high, ..] ? low + (high << 8) : 0;
        if (MembershipFormat.LevelOf(bytes).Value != level) throw new XunitException($"the level of {Convert.ToHexString(bytes)} is misread");
    }

    /// <summary>Returns a configuration that differs in at most one respect, and may be invalid.</summary>
    private static PlainMembers Vary(PlainMembers list, TestDice dice)
    {
        Member[] members = [.. list.Members];
        int at = dice.Below(members.Length);
        switch (dice.Below(12))
        {
            case 0: return list with { IsInitial = true };
            case 1: return list with { History = PlainMembers.GenerateHistory(dice) };
            case 2: return list with { Level = FeatureLevel.From((ushort)dice.Below(FeatureLevel.Newest.Value + 2)) };
            case 3: return list with { Losses = PlainMembers.GenerateLosses(dice) };
            case 4: return list with { Removed = [.. list.Removed, new NodeId((uint)dice.Below(3))] };
            case 5: return list with { Members = [.. members.Select(member => member with { Role = (MembershipRole)dice.OneOf(0, 2, 3) })] };
            case 6: members[at] = members[at] with { Id = new NodeId((uint)dice.Below(3)) }; break;
            case 7: members[at] = members[at] with { Attributes = (MemberAttributes)(1 << dice.Below(8)) }; break;
            case 8: members[at] = members[at] with { Address = new string('b', PlainMembers.AddressBytesMax + dice.Between(-1, 1)) }; break;
            default: members[at] = members[at] with { Role = (MembershipRole)dice.Below(7) }; break;
        }

        return list with { Members = members };
    }

    private static byte[] Corrupt(byte[] bytes, TestDice dice)
    {
        switch (dice.Below(6))
        {
            case 0: return bytes[..dice.Below(dice.OneOf(6, 32, bytes.Length))];
            case 1: return bytes[..^dice.Between(1, 9)];
            case 2: return [.. bytes, .. dice.Bytes(1, 2)];
            case 3: bytes[0] = (byte)dice.Below(6); break;
            default: bytes[dice.Below(bytes.Length)] ^= (byte)(1 << dice.Below(8)); break;
        }

        return bytes;
    }

    /// <summary>Appends to, truncates and compacts a log of configurations, and replaces it with a snapshot. Branch ids identify them.</summary>
    private static void TryHistory(TestDice dice)
    {
        long start = dice.Below(2), last = start;
        ulong named = 1;
        List<(long Index, ulong Name)> log = [(start, named)];
        var history = new MembershipHistory(start, Named(named).Build());
        for (int step = 0; step < 2 * Rounds; step++)
        {
            long index = start + dice.Below((int)(last - start) + 1);
            switch (dice.Below(8))
            {
                case 0:
                    history.Restart(start = last += 2, Named(++named).Build());
                    log = [(start, named)];
                    break;
                case 1:
                    history.ForgetBefore(start = index);
                    log.RemoveRange(0, log.FindLastIndex(entry => entry.Index <= index));
                    break;
                case 2:
                    last = index;
                    Expect(history.TruncateFrom(index + 1) == log.RemoveAll(entry => entry.Index > index) > 0, "says wrongly whether it was cut", Named(named));
                    break;
                default:
                    log.Add((last += dice.Between(1, 2), ++named));
                    history.Append(new Entry(new LogPosition(1, last), EntryKind.Membership, Named(named).ToBytes()));
                    break;
            }

            long asked = dice.Below((int)last + 2);
            ulong[] since = [.. log.Skip(Math.Max(0, log.FindLastIndex(entry => entry.Index <= asked))).Select(entry => entry.Name)];
            ulong sought = (ulong)dice.Between(1, (int)named);
            bool isRight = (history.CurrentIndex, history.Current.History.Branch) == log[^1] && history.At(asked).History.Branch == since[0]
                && history.IsCut == log[0].Index > 0 && history.IsAnyFrom(asked, members => members.History.Branch == sought) == since.Contains(sought);
            if (!isRight) throw new XunitException($"the history {string.Join(' ', log)} is wrong about index {asked} or configuration {sought}");
        }

        static PlainMembers Named(ulong name) => new([new Member(new NodeId(1), MembershipRole.Voter)], new HistoryId(0, 1, name), default, [], []);
    }

    private static void Expect(bool holds, string what, PlainMembers list)
    {
        if (!holds) throw new XunitException($"the configuration {list} {what}");
    }
}
