using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Unicode;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using Bytes = System.ReadOnlyMemory<byte>;
using Fields = System.Collections.Generic.Dictionary<string, object?>;

namespace DEngine.Server.Tests.FrontEnds.Adapters;

/// <summary>The HTTP API, as docs/reference/http.md describes it. Every error must have the status that is listed there.</summary>
internal sealed class HttpFrontEnd(HttpWire wire, string? user, string? password) : IKeyValueClient
{
    private static readonly Dictionary<string, int> Statuses = new()
    {
        [ErrorCodes.InvalidRequest] = 400,
        [ErrorCodes.FutureRevision] = 400,
        [ErrorCodes.Unauthenticated] = 401,
        [ErrorCodes.PermissionDenied] = 403,
        [ErrorCodes.KeyNotFound] = 404,
        [ErrorCodes.LeaseNotFound] = 404,
        [ErrorCodes.LeaseExists] = 409,
        [ErrorCodes.Compacted] = 410,
        [ErrorCodes.TooLarge] = 413,
        [ErrorCodes.Overloaded] = 429,
        [ErrorCodes.NoLeader] = 503,
        [ErrorCodes.NotReady] = 503,
        [ErrorCodes.UnknownOutcome] = 504,
        [ErrorCodes.StorageFull] = 507,
    };

    private string? _token;

    public async ValueTask<long> PutAsync(Bytes key, Bytes value, CancellationToken cancellationToken = default) =>
        (long)(await PostAsync("/put", Of(key, value)))["revision"]!;

    public async ValueTask<KeyValueEntry?> GetAsync(Bytes key, ReadConsistency? consistency = null, CancellationToken cancellationToken = default) =>
        await NullOnErrorAsync(ErrorCodes.KeyNotFound, GetAsync("/get", new(Of(key)) { ["consistency"] = NameOf(consistency) })) is { } entry
            ? EntryOf(entry)
            : null;

    public async ValueTask<ConditionalResult> DeleteAsync(Bytes key, CancellationToken cancellationToken = default) =>
        ConditionalOf(await PostAsync("/delete", Of(key)));

    public async ValueTask<ConditionalResult> CompareAndSwapAsync(Bytes key, Bytes? expected, Bytes value, CancellationToken cancellationToken = default) =>
        ConditionalOf(await PostAsync("/cas", new(Of(key)) { ["expected"] = expected, ["value"] = value, ["encoding"] = "base64" }));

    public async ValueTask<ScanPage> ScanAsync(
        Bytes prefix, Bytes? after = null, int limit = 1000, ReadConsistency? consistency = null, CancellationToken cancellationToken = default)
    {
        JsonNode page = await GetAsync(
            "/scan", new() { ["prefix"] = Text(prefix), ["after"] = Text(after ?? default), ["limit"] = limit, ["consistency"] = NameOf(consistency) });
        return new ScanPage(EntriesOf(page["entries"]), (long)page["revision"]!, (bool)page["more"]!);
    }

    public async ValueTask<RangeResult> GetRangeAsync(KeyRange keys, RangeOptions? options = null, CancellationToken cancellationToken = default)
    {
        Fields query = new(Of(keys)) { ["consistency"] = NameOf(options?.Consistency) };
        if (keys.IsSingleKey)
        {
            query["revision"] = options?.Revision;
            return new RangeResult(EntriesOf(await NullOnErrorAsync(ErrorCodes.KeyNotFound, GetAsync("/get", query))), More: false, Count: null, Revision: 0);
        }

        JsonNode page = await GetAsync("/scan", With(query, options ?? new()));
        return new RangeResult(EntriesOf(page["entries"]), (bool)page["more"]!, (long?)page["count"], (long)page["revision"]!);
    }

    public async ValueTask<TxnResult> CommitAsync(Txn transaction, ReadConsistency? consistency = null, CancellationToken cancellationToken = default) =>
        ResultOf(await PostAsync(consistency is null ? "/txn" : $"/txn?consistency={NameOf(consistency)}", Of(transaction)));

    public async ValueTask<long> CompactAsync(long revision, CancellationToken cancellationToken = default) =>
        (long)(await PostAsync("/compact", new() { ["revision"] = revision }))["compact_revision"]!;

    public async IAsyncEnumerable<WatchBatch> WatchAsync(
        KeyRange keys, KeyWatchOptions? options = null, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        options ??= new();
        string query = Query(new(Of(keys))
        {
            ["from_revision"] = options.FromRevision,
            ["previous"] = options.WithPrevious,
            ["skip_puts"] = options.SkipPuts,
            ["skip_deletes"] = options.SkipDeletes,
        });
        await foreach ((int status, string line) in wire.SendAsync($"/watch?{query}", null, await AuthenticateAsync(), cancellationToken))
        {
            // A watch from the future begins with a comment.
            if (line.StartsWith(':')) yield return new WatchBatch(options.FromRevision - 1, []);
            if (status == 200 && !line.StartsWith("data: ", StringComparison.Ordinal)) continue;
            JsonNode batch = status == 200 ? Parse(null, line["data: ".Length..]) : Parse(status, line);
            yield return new WatchBatch((long)batch["revision"]!, [.. batch["events"]!.AsArray().Select(change => new KeyEvent(
                Enum.Parse<KeyEventType>((string)change!["type"]!, ignoreCase: true), EntryOf(change), change["previous"] is { } previous
                    ? EntryOf(previous)
                    : null))]);
        }

        throw new InvalidRequestException("the stream has ended", Cases.Unreachable);
    }

    public async ValueTask<LeaseInfo> GrantLeaseAsync(TimeSpan timeToLive, long id = 0, CancellationToken cancellationToken = default)
    {
        Fields grant = new() { ["ttl_secs"] = timeToLive.TotalSeconds };
        if (id != 0) grant["id"] = id;
        return LeaseOf(await PostAsync("/lease/grant", grant));
    }

    public async ValueTask<LeaseInfo?> RenewLeaseAsync(long id, CancellationToken cancellationToken = default) =>
        await NullOnErrorAsync(ErrorCodes.LeaseNotFound, PostAsync("/lease/keepalive", new() { ["id"] = $"{id}" })) is { } lease ? LeaseOf(lease) : null;

    public async ValueTask<bool> RevokeLeaseAsync(long id, CancellationToken cancellationToken = default) =>
        await NullOnErrorAsync(ErrorCodes.LeaseNotFound, PostAsync("/lease/revoke", new() { ["id"] = $"{id}" })) is not null;

    public async ValueTask<LeaseInfo?> GetLeaseAsync(long id, bool withKeys = false, CancellationToken cancellationToken = default) =>
        await NullOnErrorAsync(ErrorCodes.LeaseNotFound, GetAsync("/lease", new() { ["id"] = id, ["keys"] = withKeys })) is { } lease ? LeaseOf(lease) : null;

    public async IAsyncEnumerable<LeaseInfo> ListLeasesAsync([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        foreach (JsonNode? lease in (await GetAsync("/leases", []))["leases"]!.AsArray()) yield return LeaseOf(lease!);
    }

    private static string Text(Bytes bytes) => Encoding.UTF8.GetString(bytes.Span);

    private static string? NameOf(Enum? value) => value is null ? null : JsonNamingPolicy.SnakeCaseLower.ConvertName(value.ToString());

    private static string Query(Fields fields) => string.Join('&', fields.Where(field => field.Value is not (null or false or 0L))
        .Select(field => $"{field.Key}={(field.Value is true ? "true" : Uri.EscapeDataString($"{field.Value}"))}"));

    private static Fields Of(KeyRange keys) =>
        keys.IsSingleKey ? new() { ["key"] = Text(keys.Start) } : new() { ["start"] = Text(keys.Start), ["end"] = Text(keys.End) };

    /// <summary>The serializer writes bytes in base64.</summary>
    private static Fields Of(KeyRange keys, Bytes value) =>
        Utf8.IsValid(value.Span) ? new(Of(keys)) { ["value"] = Text(value) } : new(Of(keys)) { ["value"] = value, ["encoding"] = "base64" };

    private static Fields With(Fields fields, RangeOptions options) => new(fields)
    {
        ["limit"] = options.Limit,
        ["revision"] = options.Revision,
        ["order"] = NameOf(options.OrderBy),
        ["descending"] = options.Descending,
        ["keys_only"] = options.KeysOnly,
        ["count"] = options.WithCount,
        ["count_only"] = options.CountOnly,
        ["min_revision"] = options.MinRevision,
        ["max_revision"] = options.MaxRevision,
        ["min_create_revision"] = options.MinCreateRevision,
        ["max_create_revision"] = options.MaxCreateRevision,
    };

    private static Fields Of(Txn transaction) =>
        new() { ["compare"] = transaction.Conditions.Select(Of), ["success"] = transaction.Success.Select(Of), ["failure"] = transaction.Failure.Select(Of) };

    private static Fields Of(TxnCondition condition) =>
        new(condition.Target == CompareTarget.Value ? Of(condition.Keys, condition.Value) : new(Of(condition.Keys)) { ["value"] = condition.Number })
        {
            ["target"] = NameOf(condition.Target),
            ["op"] = condition.Result switch { CompareResult.Equal => "=", CompareResult.NotEqual => "!=", CompareResult.Less => "<", _ => ">" },
        };

    private static Fields Of(TxnOperation operation) => operation switch
    {
        PutOperation put => new() { ["put"] = Of(put) },
        DeleteOperation delete => new() { ["delete"] = new Fields(Of(delete.Keys)) { ["previous"] = delete.WithPrevious } },
        GetOperation get => new() { ["get"] = With(Of(get.Keys), get.Options) },
        _ => new() { ["txn"] = Of((Txn)operation) },
    };

    private static Fields Of(PutOperation put)
    {
        Fields fields = new(Of(put.Key, put.Value))
        {
            ["previous"] = put.Options.WithPrevious,
            ["keep_lease"] = put.Options.KeepLease,
            ["keep_value"] = put.Options.KeepValue,
        };
        if (put.Options.Lease != 0) fields["lease"] = $"{put.Options.Lease}";
        if (put.Options.TimeToLive is { } timeToLive) fields["ttl_secs"] = timeToLive.TotalSeconds;
        return fields;
    }

    private static ConditionalResult ConditionalOf(JsonNode response) => new((bool)response["succeeded"]!, (long)response["revision"]!);

    private static long IdOf(JsonNode? id) => long.Parse((string?)id ?? "0", System.Globalization.CultureInfo.InvariantCulture);

    private static KeyValueEntry EntryOf(JsonNode entry) => new(
        Encoding.UTF8.GetBytes((string)entry["key"]!),
        entry["encoding"] is null ? Encoding.UTF8.GetBytes((string?)entry["value"] ?? "") : Convert.FromBase64String((string)entry["value"]!),
        (long?)entry["revision"] ?? 0)
    {
        CreateRevision = (long?)entry["create_revision"] ?? 0,
        Version = (long?)entry["version"] ?? 0,
        Lease = IdOf(entry["lease"]),
    };

    private static KeyValueEntry[] EntriesOf(JsonNode? entries) =>
        entries switch { null => [], JsonArray many => [.. many.Select(entry => EntryOf(entry!))], _ => [EntryOf(entries)] };

    private static TxnResult ResultOf(JsonNode result) =>
        new((bool)result["succeeded"]!, (long)result["revision"]!,
            [.. result["responses"]!.AsArray().Select(response => response!.AsObject().Single()).Select(response =>
            new TxnResponse(Enum.Parse<TxnResponseKind>(response.Key, ignoreCase: true), EntriesOf(response.Value!["entries"] ?? response.Value["previous"]))
            {
                More = (bool?)response.Value["more"] ?? false,
                Count = (long?)response.Value["count"],
                Deleted = (long?)response.Value["deleted"] ?? 0,
                Nested = response.Key == "txn" ? ResultOf(response.Value) : null,
            })])
        {
            AreValuesUnavailable = (bool?)result["values_unavailable"] ?? false,
        };

    private static LeaseInfo LeaseOf(JsonNode lease) =>
        new(IdOf(lease["id"]), TimeSpan.FromSeconds((double)(lease["granted_ttl_secs"] ?? lease["ttl_secs"])!),
            TimeSpan.FromSeconds((double)lease["ttl_secs"]!))
        {
            KeyCount = (int?)lease["key_count"],
            Keys = [.. EntriesOf(lease["keys"]).Select(entry => entry.Key)],
        };

    /// <summary>Parses a response, and throws if it is an error. The status is null for a message within a stream.</summary>
    private static JsonNode Parse(int? status, string json)
    {
        JsonNode response = JsonNode.Parse(json)!;
        string? code = (string?)response["error"];
        Assert.True(status is null || status == (code is null ? 200 : Statuses.GetValueOrDefault(code)), $"{status} {json[..Math.Min(json.Length, 500)]}");
        return code switch
        {
            null => response,
            ErrorCodes.Compacted => throw new RevisionCompactedException((long)response["compact_revision"]!),
            _ => throw new InvalidRequestException((string)response["message"]!, code),
        };
    }

    private static async Task<JsonNode?> NullOnErrorAsync(string code, Task<JsonNode> call) => await call.OutcomeAsync() == code ? null : await call;

    private async Task<JsonNode> GetAsync(string path, Fields query) => await CallAsync($"{path}?{Query(query)}", null, await AuthenticateAsync());

    private async Task<JsonNode> PostAsync(string path, Fields body) => await CallAsync(path, JsonSerializer.Serialize(body), await AuthenticateAsync());

    private async Task<string?> AuthenticateAsync() =>
        user is null ? null : _token ??= $"Bearer {(await CallAsync("/login", JsonSerializer.Serialize(new { user, password }), null))["token"]}";

    private async Task<JsonNode> CallAsync(string path, string? body, string? token)
    {
        (int status, string line) = await wire.SendAsync(path, body, token, CancellationToken.None).SingleAsync();
        return Parse(status, line);
    }
}
