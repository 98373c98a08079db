using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Sessions;

namespace DEngine.Core.Tests.StateMachine;

/// <summary>Tests pieces with a valid checksum that no node writes. The simulator produces none, because it runs one version.</summary>
public sealed class MalformedSnapshotTests
{
    [Theory]
    [InlineData(true, 1, 2, 1L, 1L, 1L)]
    [InlineData(true, 3, 0, 1L, 2L, 2L)]
    [InlineData(true, 0, 3, 1L, 2L, 2L)]
    [InlineData(false, -1, 2, 1L, 1L, 1L)]
    [InlineData(false, 1, -1, 1L, 1L, 1L)]
    [InlineData(false, 2, 2, 1L, 1L, 1L)]
    [InlineData(false, int.MaxValue, int.MaxValue, 1L, 1L, 1L)]
    [InlineData(false, 1, 2, 0L, 1L, 1L)]
    [InlineData(false, 1, 2, 2L, 1L, 1L)]
    [InlineData(false, 1, 2, 1L, 1L, 0L)]
    public void A_record_is_read_only_if_it_is_complete_and_each_field_is_in_its_range(
        bool isRead, int key, int value, long created, long modified, long version)
    {
        byte[] bytes = [.. Of(key), .. Of(value), .. Of(created), .. Of(modified), .. Of(version), 1, 2, 3];
        for (int length = 0; length <= bytes.Length; length++)
        {
            ReadOnlySpan<byte> piece = bytes.AsSpan(0, length);
            Assert.Equal(isRead && length == bytes.Length, RecordCodec.TryRead(ref piece, out _));
        }
    }

    [Fact]
    public void Sessions_are_read_only_if_they_are_complete_in_order_and_within_the_configured_limits()
    {
        Read(Session(1, 5, Reply(1), Reply(4, commandBytes: 0)), Session(2, 6));
        AssertRejected(Session(0, 5));
        AssertRejected(Session(1, 0));
        AssertRejected(Session(1, 5), Session(2, 5));
        AssertRejected(Session(1, 5), Session(1, 6));
        AssertRejected(Session(1, 5), Session(2, 6), Session(3, 7));
        AssertRejected(Session(1, 5, Reply(1), Reply(1)));
        AssertRejected(Session(1, 5, Reply(5)));
        AssertRejected(Session(1, 5, Reply(1, commandBytes: -1)));
        AssertRejected(Session(1, 5, Reply(1, replyBytes: -1)));
        byte[] whole = Session(1, 5, Reply(1));
        for (int length = 1; length < whole.Length; length++) AssertRejected(whole[..length]);
        Assert.Throws<InvalidDataException>(() => new SessionTable(new SessionOptions()).ReadFrom(new byte[7]));
    }

    [Fact]
    public void A_store_with_a_second_base_version_of_a_key_is_rejected()
    {
        byte[] header = [.. StoreCapture.Mark, (byte)StoreItem.Header, 9, 1, 0, 0, 0, 0];
        byte[] put = [(byte)StoreItem.Put, 1, 7, 3, 0, 3, 1, 0, 0];
        static byte[] Base(byte key) => [(byte)StoreItem.Base, 1, key, 1, 1, 1, 0, 0];

        ReadStore([.. header, .. Base(6), .. Base(7), .. put]);
        Assert.Throws<InvalidDataException>(() => ReadStore([.. header, .. Base(7), .. Base(7)]));
        Assert.Throws<InvalidDataException>(() => ReadStore([.. header, .. put, .. Base(7)]));
    }

    private static void ReadStore(byte[] piece)
    {
        using IStateRestore restore = new KeyValueStore().BeginRestore();
        restore.Read(piece);
    }

    private static void Read(params byte[][] sessions) =>
        new SessionTable(new SessionOptions { SessionsMax = 2, RememberedRepliesMax = 4 }).ReadFrom([.. Of(0L), .. sessions.SelectMany(bytes => bytes)]);

    private static void AssertRejected(params byte[][] sessions) => Assert.Throws<InvalidDataException>(() => Read(sessions));

    private static byte[] Session(long id, long lastUsed, params byte[][] replies) =>
        [.. Of(id), .. Of(lastUsed), .. Of(1L), .. Of(replies.Length), .. replies.SelectMany(bytes => bytes)];

    private static byte[] Reply(long sequence, int commandBytes = 9, int replyBytes = 2) =>
        [.. Of(sequence), .. Of(commandBytes), .. Of(7), .. Of(replyBytes), 1, 2];

    private static byte[] Of(int number) => BitConverter.GetBytes(number);

    private static byte[] Of(long number) => BitConverter.GetBytes(number);
}
