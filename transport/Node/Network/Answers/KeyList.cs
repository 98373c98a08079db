using DEngine.Core.StateMachine.KeyValue;
using DEngine.Network.Service;

namespace DEngine.Network.Answers;

/// <summary>The entries of some keys at one revision, in the order in which they were asked for. Keys that do not exist are left out.</summary>
/// <param name="service">Of the node that has answered for these keys.</param>
/// <param name="revision">Of that answer.</param>
/// <param name="keysFrom">The keys from a position on, each with the position behind it. The first has 0.</param>
internal sealed class KeyList(StoreService service, long revision, Func<int, IEnumerable<(ReadOnlyMemory<byte> Key, int Next)>> keysFrom) : StoredList(service, revision)
{
    protected override IEnumerable<Item> Items(PublishedRoot root)
    {
        foreach ((ReadOnlyMemory<byte> key, int next) in keysFrom(PassedPosition))
        {
            foreach (Row record in Records(root, KeyRange.Key(key), descending: false)) yield return new Item(record, Position: next);
        }
    }
}
