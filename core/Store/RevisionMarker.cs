using System.Text;
using DEngine.Protocol.Access;
using DEngine.Protocol.KeyValue;

namespace DEngine.Core.DiskSpace;

/// <summary>
/// A write whose only purpose is to create a new revision. A compaction keeps the values that were replaced at the revision to which it compacts, and it cannot
/// go beyond the store's newest revision. So the values of a final, large deletion can be dropped only after a further write. This write puts a key with an
/// empty value and the shortest time to live.
/// </summary>
internal static class RevisionMarker
{
    public const string Name = ".dengine/revision";

    public static readonly byte[] Key = Encoding.UTF8.GetBytes(Name);

    public static readonly Txn Transaction = Txn.If(Txn.Absent(Key)).Then(Txn.Put(Key, "", TimeSpan.FromMilliseconds(StoreLimits.TimeToLiveMsMin)));

    private static readonly byte[] Command = new StoreCommand.Transact(Transaction).Encode().Span.ToArray();

    /// <summary>The payload for an entry that a leader proposes on its own.</summary>
    public static ReadOnlyMemory<byte> Payload => CallerMark.Trusted.PrependTo(Command).Fill(0, 0, 0);

    /// <param name="command">The command, without its caller mark.</param>
    public static bool IsIn(ReadOnlySpan<byte> command) => command.SequenceEqual(Command);
}
