using DEngine.Server.Tests.FrontEnds;
using DEngine.Server.Tests.FrontEnds.Adapters;
using DEngine.Server.Tests.Torture.Checking;

namespace DEngine.Server.Tests.Torture.Load;

/// <summary>One front end of one node, or the native client of all nodes. It turns errors into outcomes, and serves one call at a time.</summary>
/// <param name="frontEnd">Native, HTTP or gRPC.</param>
/// <param name="node">The node id, or 0 if the client chooses.</param>
/// <param name="addresses">A single address, unless the client chooses the node.</param>
internal sealed class Link(FrontEnd frontEnd, int node, params string[] addresses) : IDisposable
{
    public static readonly FrontEnd[] FrontEnds = [FrontEnd.Native, FrontEnd.Http, FrontEnd.Grpc];

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);

    /// <summary>The error codes that guarantee that nothing was written.</summary>
    private static readonly string[] Rejections =
    [
        ErrorCodes.NoLeader, ErrorCodes.NotReady, ErrorCodes.Overloaded, ErrorCodes.StorageFull, ErrorCodes.LeaseNotFound, ErrorCodes.Compacted,
    ];

    private IDisposable? _wire;

    public FrontEnd FrontEnd => frontEnd;

    public int Node => node;

    public IKeyValueClient Store => Wire switch
    {
        HttpWire http => new HttpFrontEnd(http, null, null),
        GrpcWire grpc => new EtcdFrontEnd(grpc, null, null),
        var native => (DEngineClient)native,
    };

    /// <summary>A <see cref="DEngineClient"/>, an <see cref="HttpWire"/> or a <see cref="GrpcWire"/>.</summary>
    public IDisposable Wire => _wire ??= frontEnd switch
    {
        FrontEnd.Http => new HttpWire(addresses[0]),
        FrontEnd.Grpc => new GrpcWire(addresses[0]),
        _ => new DEngineClient(new DEngineClientOptions { Endpoints = addresses, DiscoversMembers = false, RequestTimeout = RequestTimeout }),
    };

    /// <summary>Maps an error to the outcome of its call, or to null if no fault of the run explains that error.</summary>
    public static CallResponse? ResponseOf(Exception error) => error switch
    {
        DEngineException { Code: var code } when Rejections.Contains(code) => new(Outcome.Refused, code),

        // The service's calls begin when the last node's new process is launched, which may be before that node has reported its code to the others.
        InvalidRequestException { Message: var text }
            when text.Contains(" does not have ", StringComparison.Ordinal) && text.EndsWith("Update that node first.", StringComparison.Ordinal) =>
            new(Outcome.Refused, "a node is not updated"),
        DEngineException { Code: ErrorCodes.UnknownOutcome or Cases.Unreachable } known => new(Outcome.Unknown, known.Code),
        TimeoutException => new(Outcome.Unknown, "no answer"),
        _ => null,
    };

    /// <exception cref="WrongResponseException">The call failed with an error that it should never get.</exception>
    public async Task<CallResponse> AskAsync(Call call, Func<Task<CallResponse>> send)
    {
        try
        {
            return await send().WaitAsync(2 * RequestTimeout);
        }
        catch (Exception error)
        {
            CallResponse response = ResponseOf(error)
                ?? throw new WrongResponseException("a call has an unexpected error", call,
                    "an answer or a refusal", $"{(error as DEngineException)?.Code} {error}");
            if (response.Text is Cases.Unreachable or "no answer") Reset();
            return response;
        }
    }

    public void Dispose() => Reset();

    /// <summary>Makes the next call reconnect, which gRPC's own client would put off for up to two minutes.</summary>
    private void Reset()
    {
        _wire?.Dispose();
        _wire = null;
    }
}
