using System.Diagnostics;
using DEngine.Connection;
using DEngine.Core.EventLoop;
using DEngine.Core.Service;
using DEngine.Network.Access;
using DEngine.Network.Limits;
using DEngine.Network.Requests;
using DEngine.Network.Responses;
using DEngine.Network.Service;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Services;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;
using DEngine.Protocol.Wire.Frames;
using DEngine.Runtime.Polling;
using DEngine.Tracing;

namespace DEngine.Network.Clients;

/// <content>Handles reads, and runs the task that writes responses.</content>
internal sealed partial class ClientConnection
{
    private const int RecordHeaderBytes = 16;

    private MemberEndpoint[]? _reportedMembers;
    private long _responseShare;

    private readonly Lock _readsGate = new();
    private long _readShare;
    private long _readBytes;

    /// <summary>
    /// Accounts for the memory of the reads in progress. The reading task adds to it, and the writing task subtracts from it. Returns false if there is no
    /// capacity for another read.
    /// </summary>
    private bool TryHoldReads(int moreBytes)
    {
        lock (_readsGate) return _readMemory.TryHold(ref _readShare, _readBytes += moreBytes);
    }

    private ClientRead RentRead(ulong id, int limit, ReadOnlySpan<byte> key, ReadOnlySpan<byte> after)
    {
        ClientRead read = _responses.TakeSpare() ?? new ClientRead(this);
        (read.Id, read.ArrivedAt, read.Outcome, read.Rejection) = (id, _arrivedAt, RequestOutcome.Ok, null);
        read.Method = limit == ClientRead.QueryLimit ? StoreMethods.Native.Other : limit > 0 ? StoreMethods.Native.Scan : StoreMethods.Native.Get;
        read.Span = Spans?.StartRead();
        read.Set(limit, key, after);
        TryHoldReads(ReadBytes + key.Length + after.Length);
        return read;
    }

    private void Begin(ulong id, ReadConsistency asked, int limit, ReadOnlySpan<byte> key, ReadOnlySpan<byte> after)
    {
        _responses.OnRequest();
        if (!_services.HasStore || Math.Max(key.Length, after.Length) > _services.KeyBytesMax)
        {
            DecideLocally(RentRead(id, limit, default, default), _services.HasStore ? ReadStatus.TooLarge : ReadStatus.NoStore);
            return;
        }

        Begin(RentRead(id, limit, key, after), asked);
    }

    private void Begin(ClientRead read, ReadConsistency asked, bool isExempt = false)
    {
        read.Consistency = _service.CountRead(_services.ConsistencyOf(asked));
        read.Span?.SetTag(EngineActivities.ConsistencyTag, read.Consistency.ToString());
        if (isExempt || (read.Rejection = _service.Rates.Count(Caller)) is null) PauseFor(_service.BeginRead(read));
        else DecideLocally(read, ReadStatus.Overloaded);
    }

    private void DecideLocally(ClientRead read, ReadStatus status)
    {
        Decide(read, status);
        _responses.Wake();
    }

    private void Decide(ClientRead read, ReadStatus status)
    {
        read.Status = status;
        _responses.Add(read);
    }

    /// <summary>Queues a read whose status has been decided. Called on the event loop.</summary>
    private void OnDecided(ClientRead read, ReadStatus status)
    {
        Decide(read, status);
        if (_isDirty) return;
        _decidedAt = _service.Now;
        _isDirty = true;
        _services.Loop.FlushAfterPass(this);
    }

    private async Task WriteAsync()
    {
        try
        {
            for (int turns = 0; !_responses.IsClosed;)
            {
                await _responses.WaitAsync().ConfigureAwait(false);
                while (!_responses.IsClosed)
                {
                    if (Poller.IsOnLoop && (_responses.HasReads || _watches is { HasOutput: true })) await Task.Yield();
                    FrameBuffer frames = Gather(out int responseCount);
                    if (frames.Length == 0 && _longFrame is null) break;
                    using CancellationTokenSource? slow = _responseShare > 0 || _scope is { IsFree: false } ? new(_options.LongFrameTimeout) : null;
                    if (frames.Length > 0) await _stream.WriteAsync(frames.WrittenMemory, slow?.Token ?? default).ConfigureAwait(false);
                    _memory.Release(ref _responseShare);
                    if (_longFrame is not null)
                        await _longFrame.SendAsync(_stream, ResponsePool!, _frameBytesMax, _options.LongFrameTimeout).ConfigureAwait(false);
                    _longFrame = null;
                    _scope?.Clear();
                    _responses.OnSent(responseCount);
                    if (++turns % TurnsMax == 0 && !Poller.IsOnLoop) await Task.Yield();
                }
            }
        }
        catch (Exception error) when (TcpSockets.IsConnectionGone(error))
        {
            // The reading task ends for the same reason.
        }
        finally
        {
            // However this task ends, no more responses can be sent, so no further request may be accepted.
            _responses.Close();
            _stream.Dispose();
            _memory.Release(ref _responseShare);
            _scope?.Dispose();
            _longScope?.Dispose();
        }
    }

    /// <summary>
    /// Notifies the client if the lineage has changed, because an accepted data loss closes no connection. The client's leases must not outlive the loss, and
    /// it must know the lineage of the read that gives it a lock (Y8).
    /// </summary>
    private void ReportNewLineage(FrameBuffer frames)
    {
        if (SupportsStore && History() is var history && history != ReportedHistory)
            MessageEncoder.Write(frames, new ClientWatchHistory(Id: 0, ReportedHistory = history));
    }

    /// <summary>Assembles the frames that are sent next.</summary>
    private FrameBuffer Gather(out int responseCount)
    {
        FrameBuffer frames = _responses.Take(out responseCount);
        if (_watchesMembers && _services.Members.Current is var members && members != _reportedMembers)
            MessageEncoder.Write(frames, new ClientMembers(_reportedMembers = members));

        ReportNewLineage(frames);

        // Reads are not served on the event loop. A read that has only just been queued is followed by another wake-up.
        if (Poller.IsOnLoop) return frames;
        while (frames.Length < ByteBudget.FreeBytes && _longFrame is null && _scope is not { IsFree: false } && _responses.TryTakeRead(out ClientRead? read))
        {
            ReportNewLineage(frames);
            int before = frames.Length;
            if ((read.Status == ReadStatus.Ready ? Serve(read, frames) : read.Status) is not { } status)
            {
                _scope?.Clear();
                continue;
            }

            if (status != ReadStatus.Ready) WriteFailure(frames, read.Form, status);
            responseCount++;
            long bytes = read.Bytes.Length + (frames.Length - before) + (_longFrame?.PayloadBytes ?? 0);
            RequestOutcome outcome = status == ReadStatus.Ready ? read.Outcome
                : read.Rejection is { IsConfiguredQuota: true } ? RequestOutcome.Quota : RequestOutcomes.Of(status);
            _service.Requests.Record(read.Method, outcome, _service.Now - read.ArrivedAt, bytes, read);
            if (read.Span is { } span) ClientSpans.EndRead(span, status);
            TryHoldReads(-ReadBytes - read.Clear());
            bool wasInVain = status != read.Status;
            _responses.Return(read);
            if (wasInVain) break;
        }

        if (_longFrame is null && _watches is { } watches) responseCount += watches.Gather(frames, _writeBatch);
        return frames;
    }

    /// <summary>
    /// Writes the response to a read, or returns the reason why there is none, which affects only this read. Returns null if the read has to wait again.
    /// </summary>
    private ReadStatus? Serve(ClientRead read, FrameBuffer frames)
    {
        if (read.IsOfService) return ServeServiceRead(read, frames);
        try
        {
            (_scope ??= NewScope())?.Clear();
            if ((read.IsQuery ? ReadQuery(read) : _service.Read(Caller, read.Request, _scope)) is not { } result) return null;
            ReadStatus? status = _service.FinishRead(read, result);
            if (status != ReadStatus.Ready) return status;
            read.Outcome = result.Outcome;

            // The response's scope reserves memory only for the entries of pages, so any other response must reserve its own.
            if (result.Response is not { HasUnread: true } unread)
                return Write(frames, read.Form, result, hasCapacity: _scope is not null && result.Response is not { Pages.Count: 0 });
            _longFrame = LongFrameOf(read.Form, unread);
            return ReadStatus.Ready;
        }
        catch (NotReadyException)
        {
            return ReadStatus.Stopping;
        }
        catch (IOException error)
        {
            _services.OnUnreadable?.Invoke(error);
            return ReadStatus.Unreadable;
        }
    }

    private void WriteFailure(FrameBuffer frames, ReadForm read, ReadStatus status)
    {
        if (read.Rejection?.Encode() is { } cause && cause.Length <= _frameBytesMax - ResultOverheadBytes)
            MessageEncoder.Write(frames, new ClientAnswer(read.Id, status), new(cause));
        else if (read.IsQuery) MessageEncoder.Write(frames, new ClientAnswer(read.Id, status));
        else if (read.IsScan) MessageEncoder.BeginScanResult(frames, read.Id).End(status, more: false, revision: 0);
        else MessageEncoder.Write(frames, new ClientGetResult(read.Id, status, Found: false, Revision: 0));
    }

    private ReadStatus Write(FrameBuffer frames, ReadForm read, in ReadResult result, bool hasCapacity) =>
        read.IsQuery ? WriteResponse(frames, read.Id, result.Response!, hasCapacity)
        : read.IsScan ? WritePage(frames, read.Id, result.Response!, hasCapacity)
        : WriteEntry(frames, read.Id, result.Entry, hasCapacity);

    private LongFrame LongFrameOf(ReadForm read, StoreResponse response)
    {
        StoredPage?[] stored = [.. response.Pages.Select(page => StoredPage.Of(_scope!, page.Unread))];
        long bytes = response.Pages.Sum(
            static page => (page.Unread?.Bytes ?? page.Entries.Sum(BytesOf)) + (RecordHeaderBytes * (1 + (page.Unread?.Count ?? page.Entries.Count))));
        return new LongFrame(bytes, frame =>
        {
            StoreResponse whole = response with
            {
                Pages = [.. response.Pages.Zip(stored, static (page, unread) => unread is null ? page : page with { Entries = unread.ReadAll() })],
            };
            if (Write(frame, read, new ReadResult(null, whole), hasCapacity: true) is not ReadStatus.Ready and var status) WriteFailure(frame, read, status);
        });
    }

    /// <summary>
    /// Tries to reserve memory for a response. A response that could be streamed from the store instead may use only the first half of the budget.
    /// That leaves the other half to requests, however many clients have stopped reading.
    /// </summary>
    private bool TryHoldResponse(long bytes) =>
        (bytes <= ByteBudget.FreeBytes || _memory.Held + bytes <= _memory.BytesMax / 2 || !CanSendFromStore) && _memory.TryHold(ref _responseShare, bytes);

    private ReadStatus WriteEntry(FrameBuffer frames, ulong id, in KeyValueEntry? found, bool hasCapacity)
    {
        KeyValueEntry entry = found.GetValueOrDefault();
        ReadOnlySpan<byte> value = entry.Value.Span;
        if (value.Length > FrameFormat.PayloadBytesMax(_responseBytesMax)) return ReadStatus.TooLarge;
        if (!hasCapacity && !TryHoldResponse(value.Length)) return ReadStatus.Overloaded;
        if (found.HasValue && SupportsStore)
            MessageEncoder.Write(frames, new ClientEntry(id, entry.Revision, entry.CreateRevision, entry.Version, entry.Lease), new(value));
        else MessageEncoder.Write(frames, new ClientGetResult(id, ReadStatus.Ready, found.HasValue, entry.Revision), new(value));
        return ReadStatus.Ready;
    }

    private ReadStatus WritePage(FrameBuffer frames, ulong id, StoreResponse response, bool hasCapacity)
    {
        RangeResult page = response.Pages[0];
        if (page.Entries is [var first, ..] && BytesOf(first) > FrameFormat.PayloadBytesMax(_responseBytesMax)) return ReadStatus.TooLarge;

        // If the response is too large, fall back to the older format, which can be truncated to fit a small frame.
        if (SupportsStore && WriteResponse(frames, id, response, hasCapacity) is not ReadStatus.TooLarge and var status) return status;
        if (!hasCapacity && !TryHoldResponse(page.Entries.Sum(BytesOf) + (RecordHeaderBytes * page.Entries.Count))) return ReadStatus.Overloaded;
        ScanResultWriter writer = MessageEncoder.BeginScanResult(frames, id);
        foreach (KeyValueEntry entry in page.Entries)
        {
            if (!writer.TryAdd(entry.Key.Span, entry.Value.Span, entry.Revision)) break;
        }

        writer.End(ReadStatus.Ready, page.More || writer.Count < page.Entries.Count, page.Revision);
        return ReadStatus.Ready;
    }

    /// <summary>Creates the query for a scan. If memory is short, the page is limited to one entry.</summary>
    private StoreQuery.Scan ScanOf(ReadOnlyMemory<byte> prefix, ReadOnlyMemory<byte> after, int limit) => new(
        prefix, after, _memory.HasRoomFor(KeyValueRequests.ScanBytesMax) ? Math.Min(limit, _options.ScanEntriesMax) : 1,
        Math.Min(KeyValueRequests.ScanBytesMax, _responseBytesMax));

    private static int BytesOf(KeyValueEntry entry) => entry.Key.Length + entry.Value.Length;

    /// <summary>Determines the format of the response to a read.</summary>
    private readonly record struct ReadForm(ulong Id, bool IsQuery, bool IsScan, Rejection? Rejection);

    /// <summary>A read in progress. Its connection reuses the object.</summary>
    private sealed class ClientRead(ClientConnection connection) : IPendingRead, IRequestSubject
    {
        /// <summary>The <see cref="Limit"/> of a query.</summary>
        public const int QueryLimit = -1;

        private const int BytesKept = 128;

        private byte[] _bytes = [];
        private int _keyLength;
        private int _length;

        public ulong Id { get; set; }

        public Activity? Span { get; set; }

        public RequestMethod Method { get; set; } = StoreMethods.Native.Other;

        public TimeSpan ArrivedAt { get; set; }

        /// <summary>The outcome of a response that is sent as <see cref="ReadStatus.Ready"/>, which may still contain a rejection.</summary>
        public RequestOutcome Outcome { get; set; }

        public ReadOnlySpan<byte> Key =>
            !IsQuery ? _bytes.AsSpan(0, _keyLength) : IsOfService ? default : StoreMethods.KeyOf(StoreCodec.TryReadQuery(Bytes)).Span;

        public ReadStatus Status { get; set; }

        /// <summary>The reason why the status is <see cref="ReadStatus.Overloaded"/>, if a quota has rejected the read.</summary>
        public Rejection? Rejection { get; set; }

        public ReadConsistency Consistency { get; set; }

        /// <summary>The limit of a scan, or 0 for a get.</summary>
        public int Limit { get; private set; }

        public bool IsScan => Limit > 0;

        public bool IsQuery => Limit == QueryLimit;

        public ReadForm Form => new(Id, IsQuery, IsScan, Rejection);

        /// <summary>Whether the query is a <see cref="ServiceRead"/>.</summary>
        public bool IsOfService => IsQuery && ServiceRead.IsIn(Bytes.Span);

        public ReadOnlyMemory<byte> Bytes => _bytes.AsMemory(0, _length);

        /// <summary>The encoded response to a read of a service. It is empty until the response is ready.</summary>
        public ReadOnlyMemory<byte> Response { get; set; }

        public Caller Caller => connection.Caller;

        /// <summary>
        /// The request. A waiting query is kept as bytes and parsed each time, because its objects would use many times the memory that is accounted for.
        /// </summary>
        public StoreRequest Request => IsOfService ? AnyServiceRead
            : IsQuery ? StoreRequest.Of(StoreCodec.TryReadQuery(Bytes)!)
            : IsScan ? StoreRequest.Of(connection.ScanOf(_bytes.AsMemory(0, _keyLength), _bytes.AsMemory(_keyLength.._length), Limit))
            : StoreRequest.Get(_bytes.AsMemory(0, _keyLength));

        /// <summary>Releases long keys and the response, and returns the number of bytes that the request and the response held.</summary>
        public int Clear()
        {
            int held = _length + Response.Length;
            if (_bytes.Length > BytesKept) _bytes = [];
            Response = default;
            return held;
        }

        void IReadReceiver.OnReadResult(ReadStatus status) => connection.OnDecided(this, status);

        void IPendingRead.OnDecided(ReadStatus status) => connection.DecideLocally(this, status);

        public void Set(int limit, ReadOnlySpan<byte> first, ReadOnlySpan<byte> second)
        {
            Limit = limit;
            _keyLength = first.Length;
            _length = first.Length + second.Length;
            if (_bytes.Length < _length) _bytes = new byte[_length];
            first.CopyTo(_bytes);
            second.CopyTo(_bytes.AsSpan(_keyLength));
        }
    }
}
