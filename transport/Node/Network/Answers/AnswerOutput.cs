using System.IO.Pipelines;
using DEngine.Runtime.Polling;

namespace DEngine.Network.Answers;

/// <summary>
/// Sends one long answer piece by piece, as its client takes it. While it waits for the client it holds no value but in the <see cref="AnswerRoom"/>, which is why
/// only methods that do not wait touch values. After an exception the answer is incomplete, and its face must not let the client take it for whole.
/// </summary>
internal sealed class AnswerOutput(PipeWriter body, AnswerRoom room, CancellationToken cancellationToken)
{
    /// <summary>Encoders ask for more than they write.</summary>
    private const int SlackBytes = 16 << 10;

    /// <summary>Keeps the list of a piece's items off the heap of large objects.</summary>
    private const int PieceItemsMax = 256;

    private long _unflushedBytes;

    /// <summary>For a connection that has no least rate of its own: how long its client may take for a piece.</summary>
    public TimeSpan? PieceTimeout { get; init; }

    /// <summary>Writes what stands around lists. The caller's next list or flush sends it.</summary>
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

    /// <summary>Writes the next items of a list, and moves the list behind them.</summary>
    /// <exception cref="DEngineException">The list's view has been revoked, and its revision is gone.</exception>
    /// <exception cref="IOException">A value cannot be read.</exception>
    public async ValueTask WriteAsync(StoredList list, long itemCount, IItemFormat format)
    {
        for (long left = itemCount; left > 0; list.Pass())
        {
            if (_unflushedBytes >= room.PieceBytes / 2) await FlushAsync().ConfigureAwait(false);
            if (left < itemCount) Write(format.Separator);
            int count = WriteShortItems(list, left, format, out long nextBytes);
            if (count == 0) await WriteLongItemAsync(list, nextBytes, format).ConfigureAwait(false);
            left -= Math.Max(1, count);
        }
    }

    /// <summary>Writes bytes that are more than a piece.</summary>
    /// <param name="bytes">Of the buffer that they need.</param>
    /// <param name="encode">Makes them from an offset on, when there is room. It is asked again for what is left, and whenever the room has been taken back.</param>
    public async ValueTask WriteLongAsync(long bytes, Func<int, Window> encode)
    {
        AnswerRoom.Share? share = null;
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
                        ? await room.TakeAsync(bytes, cancellationToken).ConfigureAwait(false)
                        : await room.TakeAgainAsync(bytes, cancellationToken).ConfigureAwait(false);
                    isWritten = BeginWindow(share);
                }

                if (isWritten != true) continue;
                room.Recycle(share!.Bytes);
                share.Dispose();
                share = null;
                if (isLast) return;
            }
        }
        finally
        {
            share?.Dispose();
        }

        bool? BeginWindow(AnswerRoom.Share taken)
        {
            Window window = encode(sent);
            (start, isLast) = (sent, window.IsLast);
            return WritePiece(taken.Keep(window.Bytes), start, ref sent);
        }
    }

    /// <exception cref="OperationCanceledException">The client has left.</exception>
    public async ValueTask FlushAsync()
    {
        _unflushedBytes = 0;
        room.OnPieceSent();
        using CancellationTokenSource? slow = PieceTimeout is null ? null : CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        slow?.CancelAfter(PieceTimeout!.Value);
        try
        {
            if ((await body.FlushAsync(slow?.Token ?? cancellationToken).ConfigureAwait(false)).IsCompleted)
                throw new OperationCanceledException("The client has disconnected.");
        }
        finally
        {
            room.OnPieceTaken();
        }
    }

    /// <summary>What fits into one piece needs no room: it is handed to the connection before anything is awaited.</summary>
    private int WriteShortItems(StoredList list, long countMax, IItemFormat format, out long bytes)
    {
        List<KeyEvent> items = [];
        bytes = list.Peek(format.BytesOf, Math.Min(countMax, PieceItemsMax), room.PieceBytes, items);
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
        // A client that keeps up costs one read for all windows, and one that stops keeps no value in memory.
        WeakReference<List<KeyEvent>?> read = new(null);
        return WriteLongAsync(bytes + SlackBytes, offset =>
        {
            if (!read.TryGetTarget(out List<KeyEvent>? items))
            {
                _ = list.Peek(format.BytesOf, countMax: 1, bytes, items = []);
                read.SetTarget(items);
            }

            ItemWindow encoded = new(room.ArrayOf(checked((int)bytes + SlackBytes)), offset);
            format.Write(encoded, items[0]);
            return encoded.Window;
        });
    }

    /// <returns>Whether the window is written to its end; null: it is not in memory.</returns>
    private bool? WritePiece(ReadOnlyMemory<byte> window, int start, ref int sent)
    {
        if (window.IsEmpty) return null;
        int count = Math.Min(start + window.Length - sent, room.PieceBytes);
        Write(window.Span.Slice(sent - start, count));
        sent += count;
        return sent == start + window.Length;
    }
}
