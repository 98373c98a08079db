using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using DEngine.Network.Responses;
using DEngine.Protocol.KeyValue;

namespace DEngine.Server.Http;

/// <summary>Writes the response of <c>/txn</c>. It walks the transaction together with its result, to know which operations requested entries.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The response exists only during one call, which disposes of it.")]
internal sealed class TxnResponseWriter(TxnResult outcome, ResponseScope scope, HttpRequestLimits limits)
{
    private readonly bool _hasValues = !outcome.AreValuesUnavailable;
    private JsonResponseWriter _writer = null!;

    private Utf8JsonWriter Json => _writer.Json;

    public async Task WriteAsync(HttpContext context, TxnRequest request)
    {
        using JsonResponseWriter response = _writer = new(context, request.WantsBase64, limits.Memory, context.RequestAborted);
        _ = response.Begin(bytes: 0);
        if (!_hasValues)
            Json.WriteBoolean("values_unavailable"u8, true);
        await WriteResultAsync(request.Transaction, outcome).ConfigureAwait(false);
        await response.EndAsync().ConfigureAwait(false);
    }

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
        if (StoredPage.Of(scope, response.Unread) is { } stored)
        {
            // The JSON writer would not put a comma after this value, which is safe because it is the last property of its object.
            Json.WritePropertyName("previous"u8);
            await _writer.WriteItemsAsync(stored, limits.ResponsePool).ConfigureAwait(false);
        }
        else if (put.Options.WithPrevious && _hasValues && response.Entry is { } previous)
        {
            Json.WritePropertyName("previous"u8);
            await _writer.WriteEntryAsync(previous).ConfigureAwait(false);
        }
        else if (put.Options.WithPrevious && !_hasValues)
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

    /// <summary>Writes an operation's entries. Unavailable entries are flagged, because an empty list would imply that the keys do not exist.</summary>
    private async ValueTask WriteEntriesAsync(string name, TxnResponse response, bool withValues)
    {
        if (!_hasValues)
        {
            Json.WriteBoolean("values_unavailable"u8, true);
            return;
        }

        await _writer.WriteEntriesAsync(name, response.Entries, response.Unread, scope, withValues).ConfigureAwait(false);
        if (response.More)
            Json.WriteBoolean("more"u8, true);
    }
}
