using DEngine.Core.StateMachine.Access;
using DEngine.Network.Access;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;

namespace DEngine.Engine;

/// <content>The caller that this client acts as.</content>
internal sealed partial class EngineClient
{
    private Caller _caller = Caller.Trusted;

    /// <summary>Set once, before the client is used.</summary>
    public AccessGate Access { get; set; } = null!;

    private static bool MayRead(Rights rights, KeyRange keys) => rights.MayRead(keys);

    private async Task<KeyValueReply> WriteAgainAsync(CommandBuffer command, AccessVerdict verdict, CancellationToken cancellationToken) =>
        await WriteAsync(await Access.ReadmitAsync(_caller, command, verdict, cancellationToken).ConfigureAwait(false), cancellationToken).ConfigureAwait(false);
}
