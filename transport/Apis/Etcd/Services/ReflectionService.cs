using Grpc.Core;
using Grpc.Reflection;
using V1 = Grpc.Reflection.V1;
using V1Alpha = Grpc.Reflection.V1Alpha;

namespace DEngine.Etcd.Services;

/// <summary>Implements both versions of gRPC reflection.</summary>
internal static class ReflectionService
{
    public static void Bind(ServiceBinderBase binder)
    {
        V1.ServerReflection.BindService(binder, new Current());
        V1Alpha.ServerReflection.BindService(binder, new Alpha());
    }

    private sealed class Current : V1.ServerReflection.ServerReflectionBase
    {
        public override Task ServerReflectionInfo(
            IAsyncStreamReader<V1.ServerReflectionRequest> requestStream,
            IServerStreamWriter<V1.ServerReflectionResponse> responseStream, ServerCallContext context) =>
            new ReflectionV1ServiceImpl(ProtoFiles.Services).ServerReflectionInfo(requestStream, responseStream, context);
    }

    private sealed class Alpha : V1Alpha.ServerReflection.ServerReflectionBase
    {
        public override Task ServerReflectionInfo(
            IAsyncStreamReader<V1Alpha.ServerReflectionRequest> requestStream,
            IServerStreamWriter<V1Alpha.ServerReflectionResponse> responseStream,
            ServerCallContext context) => new ReflectionServiceImpl(ProtoFiles.Services).ServerReflectionInfo(requestStream, responseStream, context);
    }
}
