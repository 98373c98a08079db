using DEngine.Protocol.Messages;

namespace DEngine.Protocol.Wire;

/// <summary>Receives what a client says about its next request. That asks for nothing, so it needs no permission.</summary>
internal interface ITraceHandler
{
    void OnTrace(in ClientTrace message);
}

/// <summary>Receives, on a node, the requests of wire version 3. Spans are valid during the call only. False: what is attached cannot be read.</summary>
internal interface IStoreRequestHandler : ITraceHandler
{
    bool OnQuery(in ClientQuery message, ReadOnlySpan<byte> query);

    bool OnWatch(in ClientWatch message, ReadOnlySpan<byte> request);

    void OnWatchCredit(in ClientWatchCredit message);

    void OnWatchCancel(in ClientWatchCancel message);

    bool OnLogin(in ClientLogin message, ReadOnlySpan<byte> credentials);
}

/// <summary>Receives, in a native client, the answers of wire version 3. Spans are valid during the call only. False: what is attached cannot be read.</summary>
internal interface IStoreResponseHandler
{
    void OnEntry(in ClientEntry message, ReadOnlySpan<byte> value);

    bool OnAnswer(in ClientAnswer message, ReadOnlySpan<byte> answer);

    void OnWatchHistory(in ClientWatchHistory message);

    bool OnWatchBatch(in ClientWatchBatch message, ReadOnlySpan<byte> batch);

    void OnWatchEnd(in ClientWatchEnd message, ReadOnlySpan<byte> text);
}
