using System.Text.Json;
using DEngine.Network.Limits;
using DEngine.Protocol.KeyValue;

namespace DEngine.Server.Http;

/// <summary>The answer of <c>/txn</c>. It walks the transaction beside its result, to know which operations asked for entries.</summary>
internal sealed class TxnResponseWriter(JsonAnswer answer, bool hasValues)
{
    private Utf8JsonWriter Json => answer.Json;

    /// <exception cref="ApiException">There is no room for the entries of a transaction that only reads.</exception>
    public static async Task WriteAsync(HttpContext context, TxnRequest request, TxnResult result, ByteBudget memory)
    {
        using JsonAnswer answer = new(context, request.WantsBase64, memory, context.RequestAborted);
        long bytes = result.AreValuesUnavailable ? 0 : BytesOf(result);

        // A refusal says that nothing was done. A transaction that may have written gets its answer without the entries.
        bool hasValues = !result.AreValuesUnavailable && (request.Transaction.IsReadOnly || answer.TryHold(bytes));
        _ = answer.Begin(hasValues ? bytes : 0);
        if (!hasValues)
            answer.Json.WriteBoolean("values_unavailable"u8, true);
        await new TxnResponseWriter(answer, hasValues).WriteResultAsync(request.Transaction, result).ConfigureAwait(false);
        await answer.EndAsync().ConfigureAwait(false);
    }

    private static long BytesOf(TxnResult result) =>
        result.Responses.Sum(static response => response.Nested is { } nested ? BytesOf(nested) : response.Entries.Sum(JsonAnswer.BytesOf));

    private async ValueTask WriteResultAsync(Txn transaction, TxnResult result)
    {
        Json.WriteBoolean("succeeded"u8, result.Succeeded);
        Json.WriteNumber("revision"u8, result.Revision);
        Json.WriteStartArray("responses"u8);
        foreach ((TxnOperation operation, TxnResponse response) in transaction.Branch(result.Succeeded).Zip(result.Responses))
        {
            Json.WriteStartObject();
            await WriteResponseAsync(operation, response).ConfigureAwait(false);
            Json.WriteEndObject();
            Json.WriteEndObject();
        }
        Json.WriteEndArray();
    }

    /// <summary>Opens the object that is named after the operation, and leaves it open.</summary>
    private ValueTask WriteResponseAsync(TxnOperation operation, TxnResponse response) => operation switch
    {
        PutOperation put => WritePutAsync(put, response),
        DeleteOperation delete => WriteDeleteAsync(delete, response),
        GetOperation get => WriteGetAsync(get, response),
        _ => WriteNestedAsync((Txn)operation, response),
    };

    private async ValueTask WritePutAsync(PutOperation put, TxnResponse response)
    {
        Json.WriteStartObject("put"u8);
        if (response.Lease != 0)
            LeaseFields.WriteId(Json, "lease"u8, response.Lease);
        if (put.Options.WithPrevious && hasValues && response.Entry is { } previous)
        {
            Json.WritePropertyName("previous"u8);
            await answer.WriteEntryAsync(previous).ConfigureAwait(false);
        }
        else if (put.Options.WithPrevious && !hasValues)
        {
            Json.WriteBoolean("values_unavailable"u8, true);
        }
    }

    private ValueTask WriteDeleteAsync(DeleteOperation delete, TxnResponse response)
    {
        Json.WriteStartObject("delete"u8);
        Json.WriteNumber("deleted"u8, response.Deleted);
        return delete.WithPrevious ? WriteEntriesAsync("previous", response, withValues: true) : ValueTask.CompletedTask;
    }

    private ValueTask WriteGetAsync(GetOperation get, TxnResponse response)
    {
        Json.WriteStartObject("get"u8);
        if (response.Count is { } count)
            Json.WriteNumber("count"u8, count);
        return WriteEntriesAsync("entries", response, withValues: !get.Options.KeysOnly);
    }

    private ValueTask WriteNestedAsync(Txn nested, TxnResponse response)
    {
        Json.WriteStartObject("txn"u8);
        return WriteResultAsync(nested, response.Nested!);
    }

    /// <summary>An empty list in the place of unavailable entries would say that the keys do not exist.</summary>
    private async ValueTask WriteEntriesAsync(string name, TxnResponse response, bool withValues)
    {
        if (!hasValues)
        {
            Json.WriteBoolean("values_unavailable"u8, true);
            return;
        }

        await answer.WriteEntriesAsync(name, response.Entries, withValues).ConfigureAwait(false);
        if (response.More)
            Json.WriteBoolean("more"u8, true);
    }
}
