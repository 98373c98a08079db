using System.Text;
using System.Text.Unicode;
using DEngine.Simulation.Checking.Histories;

namespace DEngine.Simulation.CommandLine;

/// <summary>
/// Reads the lines of a history as UTF-8, or in the encoding that its byte order mark specifies, and reports the first invalid line. Guessing the encoding
/// could make two different values equal.
/// </summary>
internal sealed class Utf8Lines(Stream stream) : TextReader
{
    /// <summary>Reads as Latin-1 unless there is a byte order mark. Latin-1 preserves every byte, so each line can be validated separately.</summary>
    private readonly StreamReader _reader = new(stream, Encoding.Latin1, detectEncodingFromByteOrderMarks: true);
    private int _number;

    /// <exception cref="HistoryFormatException">The line is not UTF-8.</exception>
    public override string? ReadLine()
    {
        if (_reader.ReadLine() is not { } line) return null;
        _number++;
        if (line.Contains('\0', StringComparison.Ordinal))
            throw new HistoryFormatException(_number, "not UTF-8: the line has zero bytes, as UTF-16 without a byte order mark does. Save the file as UTF-8");
        if (!_reader.CurrentEncoding.Equals(Encoding.Latin1))
            return _reader.CurrentEncoding is UTF8Encoding && line.Contains('\uFFFD', StringComparison.Ordinal) ? throw NotUtf8() : line;

        byte[] bytes = Encoding.Latin1.GetBytes(line);
        return Utf8.IsValid(bytes) ? Encoding.UTF8.GetString(bytes) : throw NotUtf8();
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing) _reader.Dispose();
        base.Dispose(disposing);
    }

    private HistoryFormatException NotUtf8() => new(_number, "not UTF-8. Save the file as UTF-8; from Latin-1: iconv -f latin1 -t utf-8");
}
