using DEngine.Protocol.Messages;

namespace DEngine.Protocol.Wire;

/// <summary>Receives the trace context for a client's next request. The message requests nothing, so it needs no permission.</summary>
internal interface ITraceHandler
{
    void OnTrace(in ClientTrace message);
}

/// <summary>
/// Receives the requests of wire version 3 on a node. Spans are valid only during the call. A method returns false if the attachment cannot be parsed.
/// </summary>
internal interface IStoreRequestHandler : ITraceHandler
{
    bool OnQuery(in ClientQuery message, ReadOnlySpan<byte> query);

    bool OnWatch(in ClientWatch message, ReadOnlySpan<byte> request);

    void OnWatchCredit(in ClientWatchCredit message);

    void OnWatchCancel(in ClientWatchCancel message);

    bool OnLogin(in ClientLogin message, ReadOnlySpan<byte> credentials);
}

/// <summary>
/// Receives the responses of wire version 3 in a native client. Spans are valid only during the call. A method returns false if the attachment cannot be
/// parsed.
/// </summary>
internal interface IStoreResponseHandler
{
    void OnEntry(in ClientEntry message, ReadOnlySpan<byte> value);

    bool OnQueryResponse(in ClientAnswer message, ReadOnlySpan<byte> response);

    void OnWatchHistory(in ClientWatchHistory message);

    bool OnWatchBatch(in ClientWatchBatch message, ReadOnlySpan<byte> batch);

    void OnWatchEnd(in ClientWatchEnd message, ReadOnlySpan<byte> text);
}
