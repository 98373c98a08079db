using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Tests.Shared;

namespace DEngine.Core.Tests.PropertyTests.Recovery;

/// <summary>
/// The logs of the leaders of a few terms. Each starts with a prefix of an earlier one, so they satisfy log matching (L2) but nothing else, because
/// after an accepted loss a leader may lack any entry. A path is a log from its first entry on.
/// </summary>
internal sealed class LogTree
{
    public const int Terms = 4;

    private readonly TestDice _dice;
    private readonly List<Entry[]> _logs = [];

    /// <param name="dice">Shared with the test.</param>
    /// <param name="namesMembers">Whether to include membership entries, each with three voters and a learner unique to that entry.</param>
    public LogTree(TestDice dice, bool namesMembers = false)
    {
        _dice = dice;
        for (int term = 1; term <= Terms; term++)
        {
            Entry[] earlier = term == 1 ? [] : LogOfTerm(dice.Chance(0.6) ? term - 1 : dice.Between(1, term - 1));
            List<Entry> log = [.. dice.Chance(0.4) ? earlier : earlier[..dice.Between(0, earlier.Length)]];
            for (int count = dice.Between(1, 5); count > 0; count--)
            {
                var position = new LogPosition(term, log.Count + 1);
                log.Add(namesMembers && dice.Chance(0.15) ? MembersAt(position) : new Entry(position, EntryKind.Command, new byte[dice.Between(1, 2)]));
            }

            _logs.Add([.. log]);
        }
    }

    /// <summary>The position at an index of a path; the origin at 0.</summary>
    public static LogPosition At(Entry[] path, long index) => index == 0 ? LogPosition.Origin : path[index - 1].Position;

    public static LogPosition LastOf(Entry[] path) => At(path, path.Length);

    public static bool Has(Entry[] path, LogPosition position) => position.Index <= path.Length && At(path, position.Index) == position;

    /// <summary>The length of the common prefix of two paths.</summary>
    public static int Shared(Entry[] left, Entry[] right) => left.TakeWhile(entry => Has(right, entry.Position)).Count();

    /// <summary>The last membership in a path after the given index, or null if there is none.</summary>
    public static Membership? MembersOf(Entry[] path, int behind = 0) =>
        Array.FindLastIndex(path, entry => entry.Kind == EntryKind.Membership) is var at && at >= behind
            ? MembershipFormat.TryRead(path[at].Payload.Span)
            : null;

    /// <summary>The entries as a witness stores them.</summary>
    public static Entry[] WithoutData(Entry[] entries) => Array.ConvertAll(entries, entry => entry with { Kind = EntryKind.Omitted, Payload = default });

    /// <summary>Builds the log of a node that holds the path and has a snapshot up to the given index.</summary>
    public static RaftLog LogOf(Entry[] path, int snapshotIndex)
    {
        var log = new RaftLog(capacity: 16, At(path, snapshotIndex));
        foreach (Entry entry in path.AsSpan(snapshotIndex)) log.Append(entry);
        return log;
    }

    /// <summary>Asserts that a node's log matches a path.</summary>
    public static void Compare(Entry[] due, RaftLog log)
    {
        RecoveryAssert.Same("the end of the log", LastOf(due), log.Last);
        for (long index = log.FirstIndex; index <= log.LastIndex; index++)
            RecoveryAssert.Same("an entry of the log", (due[index - 1].Position, due[index - 1].Kind), (log[index].Position, log[index].Kind));
    }

    /// <summary>The log of a term's leader.</summary>
    public Entry[] LogOfTerm(long term) => _logs[(int)term - 1];

    /// <summary>The path that ends with a position.</summary>
    public Entry[] UpTo(LogPosition last) => last.Index == 0 ? [] : LogOfTerm(last.Term)[..(int)last.Index];

    /// <summary>The position before an entry.</summary>
    public LogPosition Before(LogPosition entry) => At(LogOfTerm(entry.Term), entry.Index - 1);

    /// <summary>Any path; it may be empty if <paramref name="lengthMin"/> is 0.</summary>
    public Entry[] GeneratePath(int lengthMin = 0, long termMax = Terms)
    {
        Entry[] log = LogOfTerm(_dice.Between(1, termMax));
        return _dice.Chance(0.3) ? log : log[.._dice.Between(lengthMin, log.Length)];
    }

    /// <summary>A few consecutive entries of a path, at least one.</summary>
    public Entry[] GeneratePiece(Entry[] path)
    {
        int first = _dice.Between(0, path.Length - 1);
        return path[first..Math.Min(path.Length, first + _dice.Between(1, 4))];
    }

    private static Entry MembersAt(LogPosition position)
    {
        var learner = new Member(new NodeId((uint)((position.Term * 100) + position.Index)), MembershipRole.Learner);
        return new Entry(position, EntryKind.Membership, MembershipFormat.Write(new Membership([.. LoneNode.Three.Members, learner])));
    }
}
