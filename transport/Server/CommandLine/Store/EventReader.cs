using System.Buffers;

namespace DEngine.Server.CommandLine.KeyValue;

/// <summary>
/// Assembles the events of one <c>/watch</c> response from its chunks. Each event's data is on one line, so a truncated line delivers nothing.
/// </summary>
/// <param name="onData">Receives the JSON of each revision or progress notification.</param>
internal sealed class EventReader(Action<byte[]> onData)
{
    private readonly ArrayBufferWriter<byte> _line = new();
    private bool _isError;

    /// <summary>Whether a node has accepted the watch.</summary>
    public bool HasBegun { get; private set; }

    /// <summary>The JSON of the error that ended the stream, or null if none has been received.</summary>
    public byte[]? Error { get; private set; }

    public void Receive(ReadOnlyMemory<byte> piece)
    {
        ReadOnlySpan<byte> rest = piece.Span;
        for (int end; (end = rest.IndexOf((byte)'\n')) >= 0; rest = rest[(end + 1)..])
        {
            _line.Write(rest[..end]);
            OnLine(_line.WrittenSpan);
            _line.ResetWrittenCount();
        }
        _line.Write(rest);
    }

    private void OnLine(ReadOnlySpan<byte> line)
    {
        _isError |= line.SequenceEqual("event: error"u8);
        HasBegun |= line.StartsWith("id: "u8) || line.StartsWith(": "u8);
        if (!line.StartsWith("data: "u8))
            return;
        byte[] json = line["data: "u8.Length..].ToArray();
        if (_isError)
            Error = json;
        else
            onData(json);
    }
}
