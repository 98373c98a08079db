using DEngine.Connection;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;
using DEngine.Protocol.Wire.Frames;
using DEngine.Runtime.EventLoop;

namespace DEngine.Network.Clients;

/// <content>Reads, and the task that writes answers.</content>
internal sealed partial class ClientConnection
{
    /// <summary>Answers are sent when so many bytes have gathered, even if more are ready.</summary>
    private const int SendBytes = 256 << 10;

    private readonly List<KeyValueRecord> _scanned = [];
    private MemberEndpoint[]? _toldMembers;

    private ClientRead RentRead(ulong id)
    {
        ClientRead read = _answers.TakeSpare() ?? new ClientRead(this);
        read.Id = id;
        return read;
    }

    private void Begin(ClientRead read, ReadConsistency asked)
    {
        _answers.OnRequest();
        ReadConsistency consistency = _services.ConsistencyOf(asked);
        bool served = _services.Loop.Admits(consistency);
        PostResult result = served ? PostResult.Accepted : _services.Loop.TrySubmitRead(read, consistency);
        if (!served && result == PostResult.Accepted) return;
        Decide(read, result switch
        {
            PostResult.Full => ReadStatus.Overloaded,
            PostResult.Closed => ReadStatus.Stopping,
            _ => ReadStatus.Ready,
        });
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
            while (!_answers.IsClosed)
            {
                await _answers.WaitAsync().ConfigureAwait(false);
                while (Gather(out int answers) is { Length: > 0 } frames && !_answers.IsClosed)
                {
                    await TcpSockets.SendAllAsync(_socket, frames.WrittenMemory).ConfigureAwait(false);
                    _answers.OnSent(answers);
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
            _socket.Dispose();
        }
    }

    /// <summary>Puts together what is sent next.</summary>
    private FrameBuffer Gather(out int answers)
    {
        FrameBuffer frames = _answers.Take(out answers);
        if (_watchesMembers && _services.Members.Current is var members && members != _toldMembers)
            MessageEncoder.Write(frames, new ClientMembers(_toldMembers = members));
        while (frames.Length < SendBytes && _answers.TryTakeRead(out ClientRead? read))
        {
            if (!Serve(read, frames))
            {
                // The client accepts frames too small for this answer: it cannot be served, and must not wait for ever.
                _answers.Close();
                break;
            }

            answers++;
            _answers.GiveBack(read);
        }

        return frames;
    }

    private bool Serve(ClientRead read, FrameBuffer frames)
    {
        try
        {
            return read.IsScan ? ServeScan(read, frames) : ServeGet(read, frames);
        }
        catch (IOException error)
        {
            // Not a connection that is gone, as it would be taken for: the store's disk.
            throw new InvalidDataException($"a value cannot be read from the store: {error.Message}", error);
        }
    }

    private bool ServeGet(ClientRead read, FrameBuffer frames)
    {
        KeyValueRecord? record = null;
        bool found = read.Status == ReadStatus.Ready && _services.Store.TryGet(read.Key, out record);
        if (found && record!.Value.Length > FrameFormat.PayloadBytesMax(_answerBytesMax)) return false;
        var result = new ClientGetResult(read.Id, read.Status, found, found ? record!.ModifyRevision : 0);
        MessageEncoder.Write(frames, result, found ? new(record!.Value.Span) : default);
        return true;
    }

    private bool ServeScan(ClientRead read, FrameBuffer frames)
    {
        _scanned.Clear();
        int limit = read.Status == ReadStatus.Ready ? Math.Min(read.Limit, _options.ScanEntriesMax) : 0;
        (long appliedIndex, bool more) = _services.Store.Scan(read.Key, read.After, limit, _answerBytesMax, _scanned);
        more &= limit > 0;
        ScanResultWriter writer = MessageEncoder.BeginScanResult(frames, read.Id);
        foreach (KeyValueRecord record in _scanned)
        {
            if (writer.TryAdd(record.Key.Span, record.Value.Span, record.ModifyRevision)) continue;
            if (writer.Count == 0) return false;
            more = true;
            break;
        }

        writer.End(read.Status, more, appliedIndex);
        _scanned.Clear();
        return true;
    }

    /// <summary>A read under way; reused by its connection.</summary>
    private sealed class ClientRead(ClientConnection connection) : IReadReceiver
    {
        private byte[] _bytes = [];
        private int _keyLength;
        private int _length;

        public ulong Id { get; set; }

        public ReadStatus Status { get; set; }

        /// <summary>Of a scan; 0 for a get.</summary>
        public int Limit { get; private set; }

        public bool IsScan => Limit > 0;

        /// <summary>The key, or a scan's prefix.</summary>
        public ReadOnlySpan<byte> Key => _bytes.AsSpan(0, _keyLength);

        public ReadOnlySpan<byte> After => _bytes.AsSpan(_keyLength, _length - _keyLength);

        public void BeGet(ReadOnlySpan<byte> key) => Set(0, key, default);

        public void BeScan(int limit, ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> after) => Set(limit, prefix, after);

        void IReadReceiver.OnReadResult(ReadStatus status) => connection.OnDecided(this, status);

        private void Set(int limit, ReadOnlySpan<byte> first, ReadOnlySpan<byte> second)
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
