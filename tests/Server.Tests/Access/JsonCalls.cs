using System.Reflection;
using DEngine.Etcd;
using DEngine.Server.Tests.Processes;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;

namespace DEngine.Server.Tests.Access;

/// <summary>Calls any gRPC method with a request in JSON, which is written with single quotes.</summary>
internal static class JsonCalls
{
    private static readonly Dictionary<string, MethodDescriptor> Methods = new[]
    {
        typeof(EtcdApi),
        typeof(Grpc.Health.V1.Health),
        typeof(Grpc.Reflection.V1.ServerReflection),
    }
        .SelectMany(type => type.Assembly.GetTypes())
        .Select(type => type.GetProperty("Descriptor", BindingFlags.Public | BindingFlags.Static)?.GetValue(null)).OfType<ServiceDescriptor>()
        .SelectMany(service => service.Methods).ToDictionary(method => $"/{method.Service.FullName}/{method.Name}");

    /// <summary>Opens a duplex call, because on the wire every kind of call is a stream in both directions.</summary>
    public static async Task<AsyncDuplexStreamingCall<IMessage, IMessage>> OpenAsync(this SecuredNode node, string path, string json, string? token)
    {
        MethodDescriptor method = Methods[path];
        Marshaller<IMessage> messages = new(message => message.ToByteArray(), bytes => method.OutputType.Parser.ParseFrom(bytes));
        AsyncDuplexStreamingCall<IMessage, IMessage> call = node.Channel.CreateCallInvoker().AsyncDuplexStreamingCall(
            new Method<IMessage, IMessage>(MethodType.DuplexStreaming, method.Service.FullName, method.Name, messages, messages), null,
            new CallOptions(token is null ? [] : [new Metadata.Entry("token", token)], DateTime.UtcNow + RealCluster.WaitLimit));
        await call.RequestStream.WriteAsync(JsonParser.Default.Parse(json.Replace('\'', '"'), method.InputType));
        await call.RequestStream.CompleteAsync();
        return call;
    }

    /// <returns>The gRPC code, and the next response as JSON or the error's text.</returns>
    public static async Task<(int Code, string Text)> NextAsync(this AsyncDuplexStreamingCall<IMessage, IMessage> call)
    {
        try
        {
            Assert.True(await call.ResponseStream.MoveNext(CancellationToken.None), "the call has ended without an answer");
            return (0, JsonFormatter.Default.Format(call.ResponseStream.Current));
        }
        catch (RpcException error)
        {
            return ((int)error.StatusCode, error.Status.Detail);
        }
    }

    /// <inheritdoc cref="NextAsync"/>
    public static async Task<(int Code, string Text)> CallAsync(this SecuredNode node, string path, string json, string? token)
    {
        using AsyncDuplexStreamingCall<IMessage, IMessage> call = await node.OpenAsync(path, json, token);
        return await call.NextAsync();
    }

    public static string Base64(string key) => ByteString.CopyFromUtf8(key).ToBase64();
}
