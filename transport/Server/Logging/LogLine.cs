using System.Globalization;
using DEngine.Engine.Texts;

namespace DEngine.Server.Logging;

/// <summary>Formats a log line, such as <c>2026-01-31T09:30:01.123Z warn  DEngine.Storage message</c>.</summary>
internal static class LogLine
{
    /// <summary>Returns a single line of plain text, whatever the message contains.</summary>
    public static string Format(LogLevel level, string category, string message) => string.Create(
        CultureInfo.InvariantCulture,
        $"{DateTime.UtcNow:yyyy-MM-dd'T'HH:mm:ss.fff'Z'} {LogLevelName.Show(level),-5} {category} {PlainText.OneLine(message)}");
}
