using System.Buffers;
using System.Text.Json;
using DEngine.Protocol.KeyValue;

namespace DEngine.Server.Http;

/// <summary>The parsed body of a <c>/txn</c> request.</summary>
/// <param name="Transaction">The transaction, which has not been validated yet. The engine does that.</param>
/// <param name="WantsBase64">Whether all values in the response are encoded as base64.</param>
internal sealed record TxnRequest(Txn Transaction, bool WantsBase64);

/// <summary>Parses a request body into a <see cref="Txn"/>.</summary>
internal static class TxnReader
{
    private const string Expected = """{"compare", "success", "failure"}""";

    /// <summary>The maximum JSON depth. Each nested transaction takes three levels: its object, a branch and an operation.</summary>
    private const int JsonDepthMax = 3 * (StoreLimits.DepthMax + 1);

    /// <summary>An upper bound on the JSON tokens of a condition or an operation, even with every option set.</summary>
    private const int TokensPerPart = 64;

    private static readonly string[] TxnNames = ["compare", "success", "failure"];
    private static readonly string[] KeyNames = ["key", "prefix", "start", "end"];
    private static readonly string[] CompareNames = [.. KeyNames, "target", "op", "value"];
    private static readonly string[] OperationNames = ["put", "delete", "get", "txn"];
    private static readonly string[] PutNames = ["key", "value", "lease", "ttl_secs", "keep_lease", "keep_value", "previous"];
    private static readonly string[] DeleteNames = [.. KeyNames, "previous"];
    private static readonly string[] GetNames = [.. KeyNames, .. NamedFields.RangeOptionNames];

    /// <summary>Parses a transaction. The result holds no reference to the buffer.</summary>
    /// <exception cref="ApiException">The body is not a valid transaction.</exception>
    public static TxnRequest Parse(ReadOnlySequence<byte> json, int operationsMax = StoreLimits.OperationsMax)
    {
        json = RequestReader.WithoutByteOrderMark(json);
        if (json.IsEmpty)
            throw Invalid($"the body is empty; expected {Expected}");
        try
        {
            Measure(json, operationsMax);
            using JsonDocument document = JsonDocument.Parse(json);
            JsonFields body = new(document.RootElement, path: "", outer: null, TxnNames);
            return new TxnRequest(TxnOf(body), body.HasBase64Values);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw RequestReader.Malformed(e, Expected);
        }
    }

    /// <summary>
    /// Checks the depth and the number of tokens. This bounds the recursion and the memory of the parsed document, which takes 12 bytes per token.
    /// </summary>
    private static void Measure(ReadOnlySequence<byte> json, int operationsMax)
    {
        Utf8JsonReader reader = new(json);
        for (int tokens = 1; reader.Read(); tokens++)
        {
            if (reader.CurrentDepth > JsonDepthMax)
                throw Invalid($"the body is nested too deeply; transactions may be nested at most {StoreLimits.DepthMax} levels deep");
            if (tokens > TokensPerPart * StoreLimits.PartsPerOperation * operationsMax)
                throw Invalid($"the transaction is too long; compare, success and failure may have {operationsMax} entries each (raft.limits.max_txn_ops)");
        }
    }

    private static Txn TxnOf(JsonFields txn) => new(
        [.. txn.Objects("compare", CompareNames).Select(ConditionOf)],
        [.. txn.Objects("success", OperationNames).Select(OperationOf)],
        [.. txn.Objects("failure", OperationNames).Select(OperationOf)]);

    private static TxnCondition ConditionOf(JsonFields compare)
    {
        KeyRange keys = compare.RequireKeys();
        return compare.FindText("target") switch
        {
            "value" => Compare(Txn.Value(keys), compare, compare.FindValue("value") is { } value ? new StoreBytes(value) : default(StoreBytes?)),
            "version" => Compare(Txn.Version(keys), compare, compare.FindNumber("value")),
            "create_revision" => Compare(Txn.CreateRevision(keys), compare, compare.FindNumber("value")),
            "revision" => Compare(Txn.Revision(keys), compare, compare.FindNumber("value")),
            "lease" => Compare(Txn.Lease(keys), compare, compare.FindLease("value")),
            _ => throw compare.InvalidField("target", "must be value, version, create_revision, revision or lease"),
        };
    }

    private static TxnCondition Compare<T>(TxnField<T> field, JsonFields compare, T? given)
        where T : struct
    {
        T other = given ?? throw compare.InvalidField("value", "is missing");
        return compare.FindText("op") switch
        {
            "=" => field.Is(other),
            "!=" => field.IsNot(other),
            "<" => field.IsLessThan(other),
            ">" => field.IsGreaterThan(other),
            _ => throw compare.InvalidField("op", "must be =, !=, < or >"),
        };
    }

    private static TxnOperation OperationOf(JsonFields operation) =>
        (operation.FindObject("put", PutNames), operation.FindObject("delete", DeleteNames),
            operation.FindObject("get", GetNames), operation.FindObject("txn", TxnNames)) switch
        {
            ({ } put, null, null, null) => PutOf(put),
            (null, { } delete, null, null) => Txn.Delete(delete.RequireKeys(), delete.Flag("previous")),
            (null, null, { } get, null) => Txn.Get(get.RequireKeys(), get.RangeOptionsOr(StoreLimits.PageEntriesMax)),
            (null, null, null, { } txn) => TxnOf(txn),
            _ => throw Invalid($"{operation.Place} must have exactly one of put, delete, get and txn"),
        };

    private static TxnOperation PutOf(JsonFields put)
    {
        PutOptions options = new()
        {
            Lease = put.FindLease("lease") ?? 0,
            TimeToLive = put.FindTimeToLive("ttl_secs"),
            KeepLease = put.Flag("keep_lease"),
            KeepValue = put.Flag("keep_value"),
            WithPrevious = put.Flag("previous"),
        };
        KeyRange key = put.FindKeys() ?? throw put.InvalidField("key", "is missing");
        byte[] value = put.FindValue("value") ?? (options.KeepValue ? [] : throw put.InvalidField("value", "is missing"));
        return Txn.Put(key.Start, value, options);
    }

    private static ApiException Invalid(string message) => new(ApiError.InvalidRequest(message));
}
