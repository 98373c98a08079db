using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Network.Responses;

/// <summary>The entries of a set of keys at one revision, in the order in which they were requested. Keys that do not exist are omitted.</summary>
/// <param name="scope">The scope of the response.</param>
/// <param name="revision">The revision of the scope's view.</param>
/// <param name="keysFrom">Returns the keys from a position on, each with the position that follows it. The first key is at position 0.</param>
internal sealed class KeyList(ResponseScope scope, long revision, Func<int, IEnumerable<(ReadOnlyMemory<byte> Key, int Next)>> keysFrom)
    : StoredList(scope, revision)
{
    /// <summary>True, because the keys are requested by name.</summary>
    protected override bool FillsCache => true;

    /// <summary>Opens the scope's view on the newest state, and creates a list of the keys in that state.</summary>
    public static KeyList OfNewest(ResponseScope scope, Func<int, IEnumerable<(ReadOnlyMemory<byte> Key, int Next)>> keysFrom)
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
