using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Threading.Channels;
using DEngine.Core.StateMachine.Access;
using DEngine.Protocol.Access;
using DEngine.Store;
using DEngine.Threads;
using static DEngine.Store.RequestSummary;

namespace DEngine.Network.Access;

/// <summary>
/// Logins, refusals and administration, as one JSON object a line. No line holds a password, a token or a value. Lines wait in a bounded queue for
/// <see cref="Lines"/>' reader, and the next one that is taken counts those that were dropped. Any thread; it never blocks.
/// </summary>
internal sealed class AuditLog(uint node)
{
    /// <summary>For logins and refusals each, which any caller can cause: a flood of them must not displace a change.</summary>
    public const int LinesPerSecondMax = 100;

    private const int QueuedMax = 4096, KeyBytesShown = 256;

    private readonly Channel<string> _lines = Channel.CreateBounded<string>(QueuedMax);
    private readonly MonotonicClock _clock = new();
    private readonly Lock _gate = new();
    private readonly Dictionary<string, (long Second, int Count)> _rates = [];
    private long _dropped;

    public ChannelReader<string> Lines => _lines.Reader;

    /// <param name="origin">The caller's address.</param>
    /// <param name="user">Null for a name that no user has, which may be a password in the wrong field.</param>
    /// <param name="outcome">"ok", or the error's code.</param>
    public void OnLogin(string origin, string? user, string outcome)
    {
        if (IsWithinRate(outcome == "ok" ? outcome : "failed")) Add("login", user, outcome, json => json.WriteString("from", origin));
    }

    public void OnRefusal(string origin, string? user, string operation, string code, ServicePermission? service = null)
    {
        if (IsWithinRate("refusal")) AddRequest("refusal", origin, user, operation, code, service);
    }

    /// <summary>A request that needs the root role is let in.</summary>
    public void OnAdministration(string origin, string? user, string operation) => AddRequest("administration", origin, user, operation, "allowed");

    /// <summary>Every node with data writes it. After a start it may come again, with the same index.</summary>
    public void OnChange(AccessChange change) =>
        Add("change", change.User, NameOf(change.Status), json =>
        {
            AccessCommand command = change.Command;
            if (change.Caller == CallerKind.Trusted) json.WriteString("from", Caller.Trusted.Origin);
            json.WriteNumber("index", change.Index);
            json.WriteString("operation", NameOf(command.Action));
            if (command.NamesUser) json.WriteString("target_user", command.User);
            if (command.NamesRole) json.WriteString("role", command.Role);
            if (command.NamesKeys) json.WriteString("key", Shown(command.Keys.Start.Span));
            if (command.NamesKeys && !command.Keys.IsSingleKey) json.WriteString("range_end", Shown(command.Keys.End.Span));
            if (command.Access != KeyAccess.None) json.WriteString("access", NameOf(command.Access));
            if (command.NamesService) WriteNames(json, command.Service);
            if (command is { Action: AccessAction.GrantServicePermission, Service: { } granted }) json.WriteString("access", ServiceAccessText.Of(granted.Access));
        });

    /// <summary>The reader ends when it has taken what waits.</summary>
    public void Close()
    {
        if (Interlocked.Read(ref _dropped) > 0) Add("end", user: null, "ok", static _ => { });
        _lines.Writer.TryComplete();
    }

    private static string Shown(ReadOnlySpan<byte> key) => Encoding.UTF8.GetString(key[..Math.Min(key.Length, KeyBytesShown)]);

    private static string Shown(string text) => text[..Math.Min(text.Length, KeyBytesShown)];

    private static void WriteNames(Utf8JsonWriter json, ServicePermission permission)
    {
        json.WriteString("service", Shown(permission.Service));
        if (permission.Message.Length > 0) json.WriteString("message", Shown(permission.Message));
    }

    private void AddRequest(string kind, string origin, string? user, string operation, string outcome, ServicePermission? service = null) => Add(kind, user, outcome, json =>
    {
        json.WriteString("from", origin);
        json.WriteString("operation", Shown(operation));
        if (service is not null) WriteNames(json, service);
    });

    private bool IsWithinRate(string kind)
    {
        lock (_gate)
        {
            long now = (long)_clock.Now.TotalSeconds;
            int count = _rates.GetValueOrDefault(kind) is var rate && rate.Second == now ? rate.Count + 1 : 1;
            _rates[kind] = (now, count);
            if (count <= LinesPerSecondMax) return true;
        }

        Interlocked.Increment(ref _dropped);
        return false;
    }

    private void Add(string kind, string? user, string outcome, Action<Utf8JsonWriter> details)
    {
        long dropped = Interlocked.Exchange(ref _dropped, 0);
        var bytes = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(bytes))
        {
            json.WriteStartObject();
            json.WriteString("time", DateTime.UtcNow);
            json.WriteNumber("node", node);
            json.WriteString("event", kind);
            json.WriteString("user", user);
            details(json);
            json.WriteString("outcome", outcome);
            if (dropped > 0) json.WriteNumber("dropped", dropped);
            json.WriteEndObject();
        }

        if (!_lines.Writer.TryWrite(Encoding.UTF8.GetString(bytes.WrittenSpan))) Interlocked.Add(ref _dropped, dropped + 1);
    }
}
