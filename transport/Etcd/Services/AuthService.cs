using DEngine.Etcd.Rpc;
using Grpc.Core;

namespace DEngine.Etcd.Services;

/// <summary>etcd's service Auth, as an etcd without users answers it. Adding and changing users and roles is unimplemented.</summary>
internal sealed class AuthService(EtcdNode node) : Auth.AuthBase
{
    public override Task<AuthStatusResponse> AuthStatus(AuthStatusRequest request, ServerCallContext context) =>
        Task.FromResult(new AuthStatusResponse { Header = node.Enter(context).Header(), AuthRevision = 1 });

    /// <summary>etcd's clients go on without a token after this text.</summary>
    public override Task<AuthenticateResponse> Authenticate(AuthenticateRequest request, ServerCallContext context) => throw Refusal("authentication is not enabled");

    public override Task<AuthEnableResponse> AuthEnable(AuthEnableRequest request, ServerCallContext context) => throw Refusal("root user does not exist");

    public override Task<AuthDisableResponse> AuthDisable(AuthDisableRequest request, ServerCallContext context) =>
        Task.FromResult(new AuthDisableResponse { Header = node.Enter(context).Header() });

    public override Task<AuthUserListResponse> UserList(AuthUserListRequest request, ServerCallContext context) =>
        Task.FromResult(new AuthUserListResponse { Header = node.Enter(context).Header() });

    public override Task<AuthRoleListResponse> RoleList(AuthRoleListRequest request, ServerCallContext context) =>
        Task.FromResult(new AuthRoleListResponse { Header = node.Enter(context).Header() });

    public override Task<AuthUserGetResponse> UserGet(AuthUserGetRequest request, ServerCallContext context) => throw Refusal("user name not found");

    public override Task<AuthRoleGetResponse> RoleGet(AuthRoleGetRequest request, ServerCallContext context) => throw Refusal("role name not found");

    private static RpcException Refusal(string text) => EtcdErrors.Of(StatusCode.FailedPrecondition, text);
}
