using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;
using DEngine.Simulation.World;

namespace DEngine.Simulation.Reporting;

/// <summary>
/// Records every frame that was sent, for the HTML report. The report has one row for each event of the run. This class stores each frame's content and
/// the row that sent it, while other rows record what happened to the frame.
/// </summary>
internal sealed class FrameTrack
{
    private readonly MessageDecoder _decoder = new();
    private readonly List<SentFrame> _frames = [];
    private readonly List<MessageKind> _kinds = [];
    private readonly List<int> _bytes = [];
    private readonly List<int> _rows = [];
    private readonly List<int> _texts = [];
    private readonly OrderedDictionary<string, int> _textNumbers = [];

    public int Count => _frames.Count;

    public IReadOnlyList<SentFrame> Frames => _frames;

    public IReadOnlyList<MessageKind> Kinds => _kinds;

    public IReadOnlyList<int> Bytes => _bytes;

    /// <summary>The row that sent each frame.</summary>
    public IReadOnlyList<int> Rows => _rows;

    /// <summary>The description of each frame, as an index into <see cref="DifferentTexts"/>.</summary>
    public IReadOnlyList<int> Texts => _texts;

    public IReadOnlyList<string> DifferentTexts => _textNumbers.Keys;

    public void Add(in SentFrame frame, ReadOnlySpan<byte> bytes)
    {
        // A faulty node may send a frame that its receiver cannot decode.
        var text = new FrameText("cannot be read");
        _decoder.DecodePeerMessage(bytes, ref text);
        _textNumbers.TryAdd(text.Text, _textNumbers.Count);
        _texts.Add(_textNumbers[text.Text]);
        _frames.Add(frame);
        _kinds.Add((MessageKind)bytes[FrameFormat.HeaderBytes]);
        _bytes.Add(bytes.Length);
    }

    /// <summary>Attributes all frames that were sent since the last call to the given row.</summary>
    public void SetRow(int row)
    {
        while (_rows.Count < _frames.Count) _rows.Add(row);
    }

    private struct FrameText(string text) : IPeerMessageHandler
    {
        public string Text { get; private set; } = text;

        public void OnMessage<TMessage>(in TMessage message, in Attachment attachment)
            where TMessage : struct, IPeerMessage<TMessage> =>
            Text = attachment.Bytes.IsEmpty ? message.Describe() : $"{message.Describe()}, {attachment.Bytes.Length} bytes";
    }
}
