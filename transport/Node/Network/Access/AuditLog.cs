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
/// Records logins, rejections and administrative operations, as one JSON object per line. No line contains a password, a token or a value. Lines wait in a
/// bounded queue for the reader of <see cref="Lines"/>, and the next line that is queued reports how many were dropped. Thread-safe. Adding never blocks.
/// </summary>
internal sealed class AuditLog(uint node)
{
    /// <summary>
    /// The rate limit, applied separately to successful logins, failed logins and rejections. Any caller can cause these, and a flood of them must not displace
    /// the record of a change.
    /// </summary>
    public const int LinesPerSecondMax = 100;

    private const int QueuedMax = 4096, KeyBytesShown = 256;

    private readonly Channel<string> _lines = Channel.CreateBounded<string>(QueuedMax);
    private readonly MonotonicClock _clock = new();
    private readonly Lock _gate = new();
    private readonly Dictionary<string, (long Second, int Count)> _rates = [];
    private long _dropped;

    public ChannelReader<string> Lines => _lines.Reader;

    /// <param name="origin">The caller's address.</param>
    /// <param name="user">The user, or null if no user has the given name, because that name may be a password that was entered in the wrong field.</param>
    /// <param name="outcome">"ok", or the error's code.</param>
    public void OnLogin(string origin, string? user, string outcome)
    {
        if (IsWithinRate(outcome == "ok" ? outcome : "failed")) Add("login", user, outcome, json => json.WriteString("from", origin));
    }

    public void OnRejection(string origin, string? user, string operation, string code, ServicePermission? service = null)
    {
        if (IsWithinRate("refusal")) AddRequest("refusal", origin, user, operation, code, service);
    }

    /// <summary>Records that a request that requires the root role was allowed.</summary>
    public void OnAdministration(string origin, string? user, string operation) => AddRequest("administration", origin, user, operation, "allowed");

    /// <summary>Records that a remote caller was allowed to write to a database. The SQL must not contain values.</summary>
    public void OnSqlWrite(string origin, string? user, string operation, string database, string sql) => Add("sql", user, "allowed", json =>
    {
        json.WriteString("from", origin);
        json.WriteString("operation", operation);
        json.WriteString("service", database);
        json.WriteString("sql", sql);
    });

    /// <summary>Blocks while half of the queue is in use. A caller that waits here loses no lines, and displaces no others.</summary>
    public void WaitForCapacity(CancellationToken cancellationToken)
    {
        for (; _lines.Reader.Count >= QueuedMax / 2; Thread.Sleep(1)) cancellationToken.ThrowIfCancellationRequested();
    }

    /// <summary>
    /// Records a change to users or roles, or to whether authentication is enabled. Every node that stores data writes this record. It may be written again
    /// after a restart, with the same index.
    /// </summary>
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
            if (command is { Action: AccessAction.GrantServicePermission, Service: { } granted })
                json.WriteString("access", ServiceAccessText.Of(granted.Access));
        });

    /// <summary>Closes the log. The reader ends when it has read the remaining lines.</summary>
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

    private void AddRequest(string kind, string origin, string? user, string operation, string outcome, ServicePermission? service = null) =>
        Add(kind, user, outcome, json =>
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
