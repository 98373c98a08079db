using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Network.Answers;

/// <summary>The entries of some keys at one revision, in the order in which they were asked for. Keys that do not exist are left out.</summary>
/// <param name="scope">Of the answer.</param>
/// <param name="revision">Of its view.</param>
/// <param name="keysFrom">The keys from a position on, each with the position behind it. The first has 0.</param>
internal sealed class KeyList(AnswerScope scope, long revision, Func<int, IEnumerable<(ReadOnlyMemory<byte> Key, int Next)>> keysFrom) : StoredList(scope, revision)
{
    /// <summary>They are asked for by name.</summary>
    protected override bool FillsCache => true;

    /// <summary>Opens the scope's view on the newest state, and lists the keys as they are there.</summary>
    public static KeyList OfNewest(AnswerScope scope, Func<int, IEnumerable<(ReadOnlyMemory<byte> Key, int Next)>> keysFrom)
    {
        _ = new RevisionView(() => scope.Open(ViewOptions.None), revision: 0).TryRead(static root => root.AppliedIndex, out long newest);
        return new KeyList(scope, newest, keysFrom);
    }

    protected override IEnumerable<Item> Items(PublishedRoot root)
    {
        foreach ((ReadOnlyMemory<byte> key, int next) in keysFrom(PassedPosition))
        {
            foreach (Row record in Records(root, KeyRange.Key(key), descending: false)) yield return new Item(record, Position: next);
        }
    }
}
