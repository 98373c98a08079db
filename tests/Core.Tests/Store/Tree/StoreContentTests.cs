using System.Buffers;
using System.Text;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.Tests.StateMachine.Applying;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.StateMachine.KeyValue;

/// <summary>Tests how a store's records are exported and restored, in pages, pieces and digests.</summary>
public sealed class StoreContentTests
{
    private static readonly byte[] A = Parts.Bytes(1, 2, 3L, 5L, 2L, "a", "xy"), B = Parts.Bytes(1, 2, 4L, 4L, 1L, "b", "yz");
    private static readonly byte[] C = Parts.Bytes(1, 2, 6L, 6L, 1L, "c", "zz"), Empty = Parts.Bytes(0, 0, 1L, 1L, 1L);

    [Fact]
    public void Records_are_written_in_order_of_key_as_they_were_read()
    {
        using IStateCapture capture = Restored(B, A, Empty).Capture();
        Assert.Equal(Parts.Bytes(Empty, A, B), Assert.Single(CopyingWriter.Pieces(capture.WriteNext)));
    }

    /// <summary>Nodes of different versions compare these digests.</summary>
    [Fact]
    public void The_digests_cover_every_field_of_every_record()
    {
        KeyValueStore store = Restored(A, B);
        Assert.Equal(Parts.Digest(2L, "a", "xy", 3L, 5L, 2L, "b", "yz", 4L, 4L, 1L), store.ComputeDigest());
        Assert.Equal(unchecked(Parts.Digest("a", "xy", 3L, 5L, 2L) + Parts.Digest("b", "yz", 4L, 4L, 1L)), store.StateDigest);
    }

    [Theory]
    [InlineData(35, new[] { 35, 35, 35 })]
    [InlineData(36, new[] { 70, 35 })]
    public void A_piece_ends_with_the_record_that_fills_it(int pieceBytes, int[] lengths)
    {
        using IStateCapture capture = Restore(new KeyValueStore(pieceBytes, NodeFill.Default), 9, A, B, C).Capture();
        Assert.Equal(lengths, CopyingWriter.Pieces(capture.WriteNext).Select(piece => piece.Length));
    }

    [Fact]
    public void A_command_index_must_exceed_the_last_published_or_restored_index()
    {
        var store = new KeyValueStore();
        var reply = new ArrayBufferWriter<byte>();
        store.Publish(20);
        Assert.Throws<InvariantViolationException>(() => store.Apply(new(20), [], reply));
        Restore(store, 9, A);
        Assert.Equal((9, 1), (store.View().AppliedIndex, store.View().Count));
        Assert.Throws<InvariantViolationException>(() => store.Apply(new(9), [], reply));
        store.Apply(new(10), [], reply);
    }

    /// <summary>Each record has three bytes.</summary>
    [Theory]
    [InlineData(9, 0, "a", true)]
    [InlineData(9, 5, "a", true)]
    [InlineData(9, 6, "ab", true)]
    [InlineData(9, 8, "ab", true)]
    [InlineData(9, 9, "abc", false)]
    [InlineData(3, 9, "abc", false)]
    [InlineData(2, 9, "ab", true)]
    [InlineData(0, 9, "", true)]
    public void A_page_ends_at_either_limit_and_earlier_items_in_the_list_do_not_count(int limit, long bytesMax, string keys, bool hasMore)
    {
        List<KeyValueRecord> page = [KeyValueRecord.Restore("-"u8, new byte[100], 1, 1, 1)];
        Assert.Equal(new KeyValueScan(9, hasMore), Restored(A, B, C).Scan([], [], limit, bytesMax, page));
        Assert.Equal("-" + keys, Keys(page));
    }

    [Theory]
    [InlineData("", "", 3)]
    [InlineData("", "a", 1)]
    [InlineData("a", "a", 0)]
    [InlineData("b", "a", 1)]
    public void A_scan_from_the_start_includes_the_empty_key_and_a_scan_after_a_key_excludes_that_key(string prefix, string after, int count)
    {
        List<KeyValueRecord> page = [];
        Assert.False(Restored(Empty, A, B).View().Scan(Parts.Bytes(prefix), Parts.Bytes(after), 9, page));
        Assert.Equal(count, page.Count);
    }

    private static string Keys(List<KeyValueRecord> page) => string.Concat(page.Select(record => Encoding.UTF8.GetString(record.Key.Span)));

    private static KeyValueStore Restored(params byte[][] records) => Restore(new KeyValueStore(), 9, records);

    private static KeyValueStore Restore(KeyValueStore store, long index, params byte[][] records)
    {
        IStateRestore restore = store.BeginRestore();
        restore.Read([.. records.SelectMany(record => record)]);
        store.Restore(restore, index);
        return store;
    }
}
