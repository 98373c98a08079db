using System.Buffers;
using System.Globalization;
using System.Text;
using DEngine.Configuration;
using DEngine.Engine.Texts;
using DEngine.Network.Access;
using DEngine.Network.Requests;
using DEngine.Store;
using Microsoft.Extensions.Logging;

namespace DEngine.Load;

/// <summary>
/// Logs slow or very large requests. The message contains no value, and only a prefix of the key, because the rest may be a secret such as a session ID.
/// </summary>
internal sealed partial class RequestLog(ILogger logger, uint node, MonitoringOptions options, Func<Caller, string?> userOf)
{
    private const int LevelsMax = 2;

    private static readonly SearchValues<char> MarksOfIds = SearchValues.Create("0123456789@");

    private readonly TimeSpan _slowFrom = options.SlowRequestMs == 0 ? TimeSpan.MaxValue : TimeSpan.FromMilliseconds(options.SlowRequestMs);

    public void ListenTo(RequestMeter meter) =>
        (meter.SlowFrom, meter.LargeFromBytes, meter.OnNotable) =
            (_slowFrom, options.LargeRequestBytes == 0 ? long.MaxValue : options.LargeRequestBytes, Write);

    private void Write(NotableRequest request)
    {
        RequestMethod method = request.Series.Method;
        string caller = userOf(request.Caller) is { } user ? $"the user {Quote(user)} at {request.Caller.Origin}"
            : request.Caller == Caller.Trusted ? "the application"
            : request.Caller.Origin;
        LogRequest(
            logger, node, request.Elapsed >= _slowFrom ? "slow" : "large", RequestSummary.NameOf(method.FrontEnd), method.Name, PrefixOf(request.Key), caller,
            (long)request.Elapsed.TotalMilliseconds, request.Bytes, RequestSummary.NameOf(request.Series.Outcome),
            request.More == 0 ? "" : string.Create(CultureInfo.InvariantCulture, $" ({request.More} more since the last such line)"));
    }

    private static string PrefixOf(byte[] key)
    {
        Span<int> lengths = stackalloc int[KeyPrefixes.CountMax];
        string text = Encoding.Latin1.GetString(key, 0, Math.Min(key.Length, SampleBuffer.KeyBytesMax));
        int count = Math.Min(KeyPrefixes.Find(text, lengths), LevelsMax);

        // A part with a digit or an at sign is more likely to identify an object or a person than a kind of key.
        while (count > 0 && text.AsSpan(0, lengths[count - 1]).ContainsAny(MarksOfIds)) count--;
        return count == 0 ? "" : $" under {Quote(Encoding.UTF8.GetString(key, 0, lengths[count - 1]))}";
    }

    private static string Quote(string text) =>
        $"\"{PlainText.OneLine(text.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal))}\"";

    [LoggerMessage(540, LogLevel.Warning, "[Node {Node}] A {Cause} request: {Face} {Method}{Prefix} from {Caller} "
        + "took {Milliseconds} ms, moved {Bytes} bytes and ended as {Outcome}{More}")]
    private static partial void LogRequest(
        ILogger logger, uint node, string cause, string face, string method, string prefix,
        string caller, long milliseconds, long bytes, string outcome, string more);
}
