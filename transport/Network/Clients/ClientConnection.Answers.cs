using System.Diagnostics;
using DEngine.Connection;
using DEngine.Core.EventLoop;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Network.Limits;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;
using DEngine.Protocol.Wire.Frames;
using DEngine.Runtime.Polling;
using DEngine.Tracing;

namespace DEngine.Network.Clients;

/// <content>Reads, and the task that writes answers.</content>
internal sealed partial class ClientConnection
{
    private const int RecordHeaderBytes = 16;

    private readonly List<KeyValueRecord> _scanned = [];
    private MemberEndpoint[]? _toldMembers;
    private long _answerShare;

    private readonly Lock _readsGate = new();
    private long _readShare;
    private long _readBytes;

    /// <summary>Counts what the reads under way hold: the reading task adds, the writing task takes off. False: it is too much for another one.</summary>
    private bool TryHoldReads(int moreBytes)
    {
        lock (_readsGate) return _readMemory.TryHold(ref _readShare, _readBytes += moreBytes);
    }

    private ClientRead RentRead(ulong id, int limit, ReadOnlySpan<byte> key, ReadOnlySpan<byte> after)
    {
        ClientRead read = _answers.TakeSpare() ?? new ClientRead(this);
        read.Id = id;
        read.Span = Spans?.StartRead();
        read.Set(limit, key, after);
        TryHoldReads(ReadBytes + key.Length + after.Length);
        return read;
    }

    private void Begin(ulong id, ReadConsistency asked, int limit, ReadOnlySpan<byte> key, ReadOnlySpan<byte> after)
    {
        _answers.OnRequest();
        if (!_services.HasStore || Math.Max(key.Length, after.Length) > _services.KeyBytesMax)
        {
            DecideHere(RentRead(id, limit, default, default), _services.HasStore ? ReadStatus.TooLarge : ReadStatus.NoStore);
            return;
        }

        Admit(RentRead(id, limit, key, after), _services.ConsistencyOf(asked));
    }

    private void Confirm(ClientRead read, ReadConsistency consistency)
    {
        read.Consistency = consistency;
        read.Span?.SetTag(EngineActivities.ConsistencyTag, consistency.ToString());
        if (_services.Loop.Admits(consistency))
            DecideHere(read, ReadStatus.Ready);
        else if (_services.Loop.TrySubmitRead(read, consistency) is not PostResult.Accepted and var result)
            DecideHere(read, result == PostResult.Full ? ReadStatus.Overloaded : ReadStatus.Stopping);
    }

    private void DecideHere(ClientRead read, ReadStatus status)
    {
        Decide(read, status);
        _answers.Wake();
    }

    private void Decide(ClientRead read, ReadStatus status)
    {
        read.Status = status;
        _answers.Add(read);
    }

    /// <summary>On the loop's thread.</summary>
    private void OnDecided(ClientRead read, ReadStatus status)
    {
        Decide(read, status);
        if (_isDirty) return;
        _isDirty = true;
        _services.Loop.FlushAfterPass(this);
    }

    private async Task WriteAsync()
    {
        try
        {
            for (int turns = 0; !_answers.IsClosed;)
            {
                await _answers.WaitAsync().ConfigureAwait(false);
                while (!_answers.IsClosed)
                {
                    if (Poller.IsOnLoop && (_answers.HasReads || _watches is { HasOutput: true })) await Task.Yield();
                    if (Gather(out int answers) is not { Length: > 0 } frames) break;
                    using CancellationTokenSource? slow = _answerShare > 0 ? new(_options.LongFrameTimeout) : null;
                    await _stream.WriteAsync(frames.WrittenMemory, slow?.Token ?? default).ConfigureAwait(false);
                    _memory.Release(ref _answerShare);
                    _answers.OnSent(answers);
                    if (++turns % TurnsMax == 0 && !Poller.IsOnLoop) await Task.Yield();
                }
            }
        }
        catch (Exception error) when (TcpSockets.IsConnectionGone(error))
        {
            // The reading task ends by the same.
        }
        finally
        {
            // However it ends, it can send no more answers: so no further request is taken on.
            _answers.Close();
            _stream.Dispose();
            _memory.Release(ref _answerShare);
        }
    }

    /// <summary>Puts together what is sent next.</summary>
    private FrameBuffer Gather(out int answers)
    {
        FrameBuffer frames = _answers.Take(out answers);
        if (_watchesMembers && _services.Members.Current is var members && members != _toldMembers)
            MessageEncoder.Write(frames, new ClientMembers(_toldMembers = members));

        // A read that has come just now is followed by a wake-up.
        if (Poller.IsOnLoop) return frames;
        while (frames.Length < ByteBudget.FreeBytes && _answers.TryTakeRead(out ClientRead? read))
        {
            if ((read.Status == ReadStatus.Ready ? Serve(read, frames) : read.Status) is not { } status) continue;
            if (status != ReadStatus.Ready && read.IsQuery) MessageEncoder.Write(frames, new ClientAnswer(read.Id, status));
            else if (status != ReadStatus.Ready && read.IsScan) MessageEncoder.BeginScanResult(frames, read.Id).End(status, more: false, revision: 0);
            else if (status != ReadStatus.Ready) MessageEncoder.Write(frames, new ClientGetResult(read.Id, status, Found: false, Revision: 0));
            answers++;
            if (read.Span is { } span) ClientSpans.EndRead(span, status);
            TryHoldReads(-ReadBytes - read.Clear());
            bool wasInVain = status != read.Status;
            _answers.GiveBack(read);
            if (wasInVain) break;
        }

        if (_watches is { } watches) answers += watches.Gather(frames, _writeBatch);
        return frames;
    }

    /// <summary>Writes the answer, or says why there is none: that costs this read alone. Null: the read waits again.</summary>
    private ReadStatus? Serve(ClientRead read, FrameBuffer frames)
    {
        try
        {
            return read.IsQuery ? ServeQuery(read, frames) : read.IsScan ? ServeScan(read, frames) : ServeGet(read, frames);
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
        finally
        {
            _scanned.Clear();
        }
    }

    private ReadStatus ServeGet(ClientRead read, FrameBuffer frames)
    {
        bool found = _services.Store.TryGet(read.Key, out KeyValueRecord? record);
        if (RefusalOf(read) is { } refusal) return refusal;
        ReadOnlySpan<byte> value = found ? record!.Value.Span : default;
        if (value.Length > FrameFormat.PayloadBytesMax(_answerBytesMax)) return ReadStatus.TooLarge;
        if (!_memory.TryHold(ref _answerShare, value.Length)) return ReadStatus.Overloaded;
        if (found && Store is not null) MessageEncoder.Write(frames, new ClientEntry(read.Id, record!.ModifyRevision, record.CreateRevision, record.Version, record.Lease), new(value));
        else MessageEncoder.Write(frames, new ClientGetResult(read.Id, ReadStatus.Ready, found, found ? record!.ModifyRevision : 0), new(value));
        return ReadStatus.Ready;
    }

    /// <summary>Where memory is short, the page is.</summary>
    private ReadStatus ServeScan(ClientRead read, FrameBuffer frames)
    {
        int limit = _memory.HasRoomFor(KeyValueRequests.ScanBytesMax) ? Math.Min(read.Limit, _options.ScanEntriesMax) : 1;
        int bytesMax = Math.Min(KeyValueRequests.ScanBytesMax, _answerBytesMax);
        (long appliedIndex, bool more) = _services.Store.Scan(read.Key, read.After, limit, bytesMax, _scanned);
        if (RefusalOf(read) is { } refusal) return refusal;
        if (_scanned is [var first, ..] && BytesOf(first) > FrameFormat.PayloadBytesMax(_answerBytesMax)) return ReadStatus.TooLarge;

        // The older form can be cut to fit a small frame.
        if (Store is not null && WritePage(frames, read.Id, _scanned, appliedIndex, more) is not ReadStatus.TooLarge and var status) return status;
        if (!_memory.TryHold(ref _answerShare, _scanned.Sum(BytesOf) + (RecordHeaderBytes * _scanned.Count))) return ReadStatus.Overloaded;
        ScanResultWriter writer = MessageEncoder.BeginScanResult(frames, read.Id);
        foreach (KeyValueRecord record in _scanned)
        {
            if (!writer.TryAdd(record.Key.Span, record.Value.Span, record.ModifyRevision)) break;
        }

        writer.End(ReadStatus.Ready, more || writer.Count < _scanned.Count, appliedIndex);
        return ReadStatus.Ready;
    }

    private static int BytesOf(KeyValueRecord record) => record.Key.Length + record.Value.Length;

    /// <summary>A read under way; reused by its connection.</summary>
    private sealed class ClientRead(ClientConnection connection) : IReadReceiver
    {
        /// <summary>The <see cref="Limit"/> of a query.</summary>
        public const int QueryLimit = -1;

        private const int BytesKept = 128;

        private byte[] _bytes = [];
        private int _keyLength;
        private int _length;

        public ulong Id { get; set; }

        public Activity? Span { get; set; }

        public ReadStatus Status { get; set; }

        public ReadConsistency Consistency { get; set; }

        /// <summary>Of a scan; 0 for a get.</summary>
        public int Limit { get; private set; }

        public bool IsScan => Limit > 0;

        public bool IsQuery => Limit == QueryLimit;

        public ReadOnlyMemory<byte> Query => _bytes.AsMemory(0, _length);

        /// <summary>The key, or a scan's prefix.</summary>
        public ReadOnlySpan<byte> Key => _bytes.AsSpan(0, _keyLength);

        public ReadOnlySpan<byte> After => _bytes.AsSpan(_keyLength, _length - _keyLength);

        /// <summary>Lets go of long keys; how many bytes the keys had.</summary>
        public int Clear()
        {
            if (_bytes.Length > BytesKept) _bytes = [];
            return _length;
        }

        void IReadReceiver.OnReadResult(ReadStatus status) => connection.OnDecided(this, status);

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
