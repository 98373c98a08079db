using System.IO.Pipelines;
using DEngine.Runtime.Polling;

namespace DEngine.Network.Responses;

/// <summary>
/// Sends one long response piece by piece, as fast as its client reads it. A piece is what is written between two flushes, and a window is the part
/// of a long item that is currently encoded. While the writer waits for the client, it must hold values only in the
/// <see cref="ResponseMemoryPool"/>, which can reclaim them. So only methods that do not wait touch values.
/// After an exception, the response is incomplete, and the front end must not let the client mistake it for a complete one.
/// </summary>
internal sealed class ResponseWriter(PipeWriter body, ResponseMemoryPool pool, CancellationToken cancellationToken)
{
    /// <summary>Extra buffer space, because encoders request more than they write.</summary>
    private const int SlackBytes = 16 << 10;

    /// <summary>Keeps the list of a piece's items off the large object heap.</summary>
    private const int PieceItemsMax = 256;

    private long _unflushedBytes;

    /// <summary>How long the client may take to read one piece. It is used for connections that enforce no minimum data rate of their own.</summary>
    public TimeSpan? PieceTimeout { get; init; }

    /// <summary>Writes the bytes that surround lists. They are sent with the caller's next list or flush.</summary>
    public void Write(ReadOnlySpan<byte> bytes)
    {
        _unflushedBytes += bytes.Length;
        while (!bytes.IsEmpty)
        {
            Span<byte> free = body.GetSpan(1);
            int count = Math.Min(free.Length, bytes.Length);
            bytes[..count].CopyTo(free);
            body.Advance(count);
            bytes = bytes[count..];
        }
    }

    /// <summary>Writes the next items of a list, and advances the list past them.</summary>
    /// <exception cref="DEngineException">The list's view has been revoked, and its revision has been compacted.</exception>
    /// <exception cref="IOException">A value cannot be read.</exception>
    public async ValueTask WriteAsync(StoredList list, long itemCount, IItemFormat format)
    {
        for (long left = itemCount; left > 0; list.Advance())
        {
            if (_unflushedBytes >= pool.PieceBytes / 2) await FlushAsync().ConfigureAwait(false);
            if (left < itemCount) Write(format.Separator);
            int count = WriteShortItems(list, left, format, out long nextBytes);
            if (count == 0) await WriteLongItemAsync(list, nextBytes, format).ConfigureAwait(false);
            left -= Math.Max(1, count);
        }
    }

    /// <summary>Writes content that is larger than one piece.</summary>
    /// <param name="bytes">The size of the buffer that the content needs.</param>
    /// <param name="encode">
    /// Encodes the content from an offset on, once memory is available. It is called again for the remainder, and whenever the memory has been reclaimed.
    /// </param>
    public async ValueTask WriteLongAsync(long bytes, Func<int, Window> encode)
    {
        ResponseMemoryPool.Share? share = null;
        (int start, int sent, bool isLast) = (0, 0, false);
        try
        {
            for (; ; await FlushAsync().ConfigureAwait(false))
            {
                bool? isWritten = WritePiece(share?.Bytes ?? default, start, ref sent);
                if (isWritten is null)
                {
                    // A native client's socket may complete a write on the loop's thread.
                    if (Poller.IsOnLoop) await Task.Yield();
                    share = share is null
                        ? await pool.TakeAsync(bytes, cancellationToken).ConfigureAwait(false)
                        : await pool.TakeAgainAsync(bytes, cancellationToken).ConfigureAwait(false);
                    isWritten = BeginWindow(share);
                }

                if (isWritten != true) continue;
                pool.Recycle(share!.Bytes);
                share.Dispose();
                share = null;
                if (isLast) return;
            }
        }
        finally
        {
            share?.Dispose();
        }

        bool? BeginWindow(ResponseMemoryPool.Share taken)
        {
            Window window = encode(sent);
            (start, isLast) = (sent, window.IsLast);
            return WritePiece(taken.Keep(window.Bytes), start, ref sent);
        }
    }

    /// <exception cref="OperationCanceledException">The client has disconnected.</exception>
    public async ValueTask FlushAsync()
    {
        _unflushedBytes = 0;
        pool.OnPieceSent();
        using CancellationTokenSource? slow = PieceTimeout is null ? null : CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        slow?.CancelAfter(PieceTimeout!.Value);
        try
        {
            if ((await body.FlushAsync(slow?.Token ?? cancellationToken).ConfigureAwait(false)).IsCompleted)
                throw new OperationCanceledException("The client has disconnected.");
        }
        finally
        {
            pool.OnPieceTaken();
        }
    }

    /// <summary>
    /// Writes the items that fit into one piece, and returns their number. They need no memory from the pool, because they are passed to the connection before
    /// anything is awaited.
    /// </summary>
    private int WriteShortItems(StoredList list, long countMax, IItemFormat format, out long bytes)
    {
        List<KeyEvent> items = [];
        bytes = list.Peek(format.BytesOf, Math.Min(countMax, PieceItemsMax), pool.PieceBytes, items);
        for (int i = 0; i < items.Count; i++)
        {
            if (i > 0) Write(format.Separator);
            format.Write(body, items[i]);
        }

        if (items.Count > 0) _unflushedBytes += bytes;
        return items.Count;
    }

    private ValueTask WriteLongItemAsync(StoredList list, long bytes, IItemFormat format)
    {
        // With a weak reference, a client that keeps up needs only one read for all windows, and a client that stalls keeps no value in memory.
        WeakReference<List<KeyEvent>?> read = new(null);
        return WriteLongAsync(bytes + SlackBytes, offset =>
        {
            if (!read.TryGetTarget(out List<KeyEvent>? items))
            {
                _ = list.Peek(format.BytesOf, countMax: 1, bytes, items = []);
                read.SetTarget(items);
            }

            ItemWindow encoded = new(pool.ArrayOf(checked((int)bytes + SlackBytes)), offset);
            format.Write(encoded, items[0]);
            return encoded.Window;
        });
    }

    /// <returns>Whether the window has been written to its end, or null if it is not in memory.</returns>
    private bool? WritePiece(ReadOnlyMemory<byte> window, int start, ref int sent)
    {
        if (window.IsEmpty) return null;
        int count = Math.Min(start + window.Length - sent, pool.PieceBytes);
        Write(window.Span.Slice(sent - start, count));
        sent += count;
        return sent == start + window.Length;
    }
}
