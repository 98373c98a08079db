using Grpc.Core;
using Grpc.Health.V1;
using ServingStatus = Grpc.Health.V1.HealthCheckResponse.Types.ServingStatus;

namespace DEngine.Etcd.Services;

/// <summary>
/// Implements gRPC's health service. As in etcd, it does not depend on a leader, so that a probe does not restart the nodes of a cluster that has lost quorum.
/// </summary>
internal sealed class HealthService(EtcdNode node) : Health.HealthBase
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(250);

    private ServingStatus Current =>
        node.Handle.Parts is { View.HasStopped: false } && !node.Stopping.IsCancellationRequested ? ServingStatus.Serving : ServingStatus.NotServing;

    public override Task<HealthCheckResponse> Check(HealthCheckRequest request, ServerCallContext context) => request.Service.Length == 0
        ? Task.FromResult(new HealthCheckResponse { Status = Current })
        : throw new RpcException(new Status(StatusCode.NotFound, "unknown service"));

    public override async Task Watch(HealthCheckRequest request, IServerStreamWriter<HealthCheckResponse> responseStream, ServerCallContext context)
    {
        for (ServingStatus reported = ServingStatus.Unknown; ; await Task.Delay(CheckInterval, context.CancellationToken).ConfigureAwait(false))
        {
            bool isLast = node.Stopping.IsCancellationRequested;
            ServingStatus status = request.Service.Length == 0 ? Current : ServingStatus.ServiceUnknown;
            if (status != reported) await responseStream.WriteAsync(new HealthCheckResponse { Status = reported = status }).ConfigureAwait(false);
            if (isLast) return;
        }
    }
}
