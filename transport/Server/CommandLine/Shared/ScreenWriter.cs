using System.Globalization;
using System.Text;

namespace DEngine.Server.CommandLine.Shared;

/// <summary>
/// Wraps a terminal so that the only control characters that reach it are line breaks and tabs. Others are escaped like <c>\u001b</c>, so JSON keeps its
/// meaning.
/// </summary>
internal sealed class ScreenWriter(TextWriter screen) : TextWriter
{
    public override Encoding Encoding => screen.Encoding;

    public override void Write(char value) => Write(value.ToString());

    public override void Write(char[] buffer, int index, int count) => Write(new string(buffer, index, count));

    public override void Write(string? value) => screen.Write(Escape(value ?? ""));

    public override void WriteLine() => screen.WriteLine();

    public override void WriteLine(string? value) => screen.WriteLine(Escape(value ?? ""));

    public override void Flush() => screen.Flush();

    private static string Escape(string text)
    {
        StringBuilder shown = new(text.Length);
        for (int at = 0, length; at < text.Length; at += length)
        {
            _ = Rune.DecodeFromUtf16(text.AsSpan(at), out Rune rune, out length);
            if (!ScreenText.IsControl(rune) || text.AsSpan(at) is ['\n' or '\t', ..] or ['\r', '\n', ..])
                shown.Append(text, at, length);
            else
                foreach (char unit in text.AsSpan(at, length)) shown.Append(CultureInfo.InvariantCulture, $"\\u{(int)unit:x4}");
        }
        return shown.ToString();
    }
}
