using DEngine.Server.CommandLine;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Access;

/// <summary>Granting, showing and revoking permissions on services, in each way that an operator has.</summary>
public sealed class ServicePermissionTests(SecuredNode node) : IClassFixture<SecuredNode>
{
    private StoreAuth Auth => node.Engine.Client.Auth;

    [Fact]
    public async Task A_client_reads_what_was_granted_in_order_and_a_grant_replaces_the_one_before()
    {
        await SecuredNode.AddUserAsync(Auth, "native");
        await using DEngineClient root = Connect("root"), user = Connect("native");
        await root.Auth.GrantServicePermissionAsync("native", "seats", ServiceAccess.Queries, "hold");
        await root.Auth.GrantServicePermissionAsync("native", "seats", ServiceAccess.Commands, "Hold");
        await root.Auth.GrantServicePermissionAsync("native", "seats", ServiceAccess.Events);
        await root.Auth.GrantServicePermissionAsync("native", "mail", ServiceAccess.All);

        ServicePermission[] expected = [new("mail", ServiceAccess.All), new("seats", ServiceAccess.Events), new("seats", ServiceAccess.Commands, "Hold")];
        foreach (StoreAuth reader in (StoreAuth[])[root.Auth, user.Auth, Auth])
            Assert.Equal(expected, (await reader.GetRoleAsync("native"))!.ServicePermissions);
        Assert.Equal(expected, (await root.Auth.ListRolesAsync()).Single(role => role.Name == "native").ServicePermissions);
        await Assert.ThrowsAsync<PermissionDeniedException>(() => user.Auth.ListRolesAsync());
        await Assert.ThrowsAsync<InvalidRequestException>(() => root.Auth.GrantServicePermissionAsync("native", "seats", ServiceAccess.Commands, message: ""));
    }

    [Fact]
    public async Task The_command_line_grants_shows_and_revokes()
    {
        string[] steps =
        [
            "role add box", "role grant-permission box read k", "role grant-permission box queries,events --service seats",
            "role grant-permission box commands --service seats --message Hold", "role grant-permission box all --service mail",
        ];
        foreach (string step in steps) Assert.Equal("", (await RunAsync(step)).Error);
        Assert.Equal(
            "role: box|  read key k|  all service mail|  queries,events service seats|  commands message Hold of service seats|",
            (await RunAsync("role get box")).Out.ReplaceLineEndings("|"));

        foreach (string service in (string[])["mail", "seats"]) Assert.Equal("", (await RunAsync($"role revoke-permission box --service {service}")).Error);
        Assert.Equal(
            """{"name":"box","permissions":[{"access":"read","key":"k"}],"service_permissions":[{"access":"commands","service":"seats","message":"Hold"}]}""",
            (await RunAsync("role get box --json")).Out.Trim());
        Assert.Equal(0, (await RunAsync("role revoke-permission box --service seats --message hold")).ExitCode);
        Assert.Equal(1, (await RunAsync("role revoke-permission box --service seats --message hold")).ExitCode);
    }

    [Theory]
    [InlineData("role grant-permission app read --service seats", "commands, queries")]
    [InlineData("role grant-permission app all k --service seats", "not both")]
    [InlineData("role grant-permission app read k --message Hold", "needs --service")]
    [InlineData("role grant-permission app all --service seats --message Hold", "limited to one message")]
    [InlineData("role grant-permission app all --service a/b", "letters, digits")]
    [InlineData("role revoke-permission app", "specify KEY")]
    public async Task An_invalid_command_reports_the_reason(string command, string reason)
    {
        Session rejected = await RunAsync(command);
        Assert.Equal(2, rejected.ExitCode);
        Assert.Contains(reason, rejected.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task HTTP_grants_shows_and_revokes_and_etcds_API_shows_only_the_keys()
    {
        await SecuredNode.AddUserAsync(Auth, "web", new KeyPermission("k", KeyAccess.Write));
        string token = await node.TokenOfAsync("root");
        Task<(int Status, string Line)> Send(string path, string? json = null) => node.SendAsync(path, json, token);

        Assert.Equal(200, (await Send("/role/services/grant", "{'role':'web','service':'seats','access':'commands,events','message':'Hold'}")).Status);
        Assert.Equal((200, """{"service_permissions":[{"access":"commands,events","service":"seats","message":"Hold"}]}"""),
            await Send("/role/services?role=web"));
        Assert.EndsWith("""
            "perm":[{"permType":"WRITE","key":"aw=="}]}
            """, (await Send("/v3/auth/role/get", "{'role':'web'}")).Line, StringComparison.Ordinal);

        string[] mistakes =
        [
            "{", "{'role':'web','service':'seats'}", "{'role':'web','access':'all'}", "{'role':'web','service':'seats','access':'all','mesage':'Hold'}",
        ];
        foreach (string mistake in mistakes) Assert.Equal(400, (await Send("/role/services/grant", mistake)).Status);

        Assert.Equal(200, (await Send("/role/services/revoke", "{'role':'web','service':'seats','message':'Hold'}")).Status);
        Assert.Equal((200, """{"service_permissions":[]}"""), await Send("/role/services?role=web"));
    }

    private DEngineClient Connect(string user) => new(new DEngineClientOptions
    {
        Endpoints = [node.Address],
        RequestTimeout = RealCluster.WaitLimit,
        User = user,
        Password = SecuredNode.PasswordOf(user),
    });

    private async Task<Session> RunAsync(string command)
    {
        using StringWriter output = new(), error = new();
        int exitCode = await DEngineCommandLine.RunAsync(
            [.. command.Split(' '), "--user", "root:secret:root", "-e", node.Address, "--timeout", "60"], new Terminal(output, error));
        return new Session(exitCode, output.ToString(), error.ToString());
    }
}
