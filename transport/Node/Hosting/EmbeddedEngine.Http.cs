using DEngine.Engine;
using DEngine.Engine.Texts;
using DEngine.Protocol.Identity;

namespace DEngine;

/// <content>The HTTP API that an application may opt in to.</content>
public sealed partial class EmbeddedEngine
{
    private readonly IHttpApi? _http;

    /// <summary>What this node's revisions belong to.</summary>
    internal HistoryId History => _loop.Counters.Members.History;

    /// <summary>Comes before HTTP is drained: a client that is refused a connection knows that it has sent nothing, and one that is hung up on does not.</summary>
    internal Task StopAcceptingAsync() => EndAsync(_port.StopAcceptingAsync, PartPatience);

    /// <summary>First step of a stop: requests under way are answered while the node still runs.</summary>
    private Task DrainHttpAsync() => _http is null || Volatile.Read(ref _hasFailed) != 0 ? Task.CompletedTask : _http.DrainAsync();

    private Task CloseHttpAsync() => _http?.DisposeAsync().AsTask() ?? Task.CompletedTask;

    /// <summary>A message that names a <c>dengine</c> command also names the method, if the command line cannot reach this node.</summary>
    private string Advise(string message) => _services.HttpConnections is null ? CommandAdvice.AddTo(message) : message;
}
