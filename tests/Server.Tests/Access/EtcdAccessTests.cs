namespace DEngine.Server.Tests.Access;

public sealed class EtcdAccessTests(SecuredNode node) : IClassFixture<SecuredNode>
{
    private IKeyValueClient Store => node.Engine.Client;

    [Theory]
    [InlineData("Authenticate", "{'name':'root','password':'guess'}", 3, "authentication failed, invalid user ID or password")]
    [InlineData("UserAdd", "{'password':'p'}", 3, "user name is empty")]
    [InlineData("UserAdd", "{'name':'app','options':{'no_password':true}}", 9, "user name already exists")]
    [InlineData("UserGet", "{'name':'none'}", 9, "user name not found")]
    [InlineData("UserDelete", "{'name':'root'}", 3, "invalid auth management")]
    [InlineData("UserGrantRole", "{'user':'app','role':'none'}", 9, "role name not found")]
    [InlineData("UserRevokeRole", "{'name':'app','role':'root'}", 9, "role is not granted to the user")]
    [InlineData("RoleAdd", "{}", 3, "role name is empty")]
    [InlineData("RoleAdd", "{'name':'app'}", 9, "role name already exists")]
    [InlineData("RoleGrantPermission", "{'name':'app'}", 3, "permission not given")]
    [InlineData("RoleGrantPermission", "{'name':'app','perm':{'key':'Yg==','range_end':'YQ=='}}", 3, "invalid auth management")]
    [InlineData("RoleRevokePermission", "{'role':'app','key':'YQ=='}", 9, "permission is not granted to the role")]
    public async Task A_rejection_has_etcds_code_and_message(string method, string request, int code, string text) =>
        Assert.Equal((code, $"etcdserver: {text}"), await node.CallAsync($"/etcdserverpb.Auth/{method}", request, await node.TokenOfAsync("root")));

    [Fact]
    public async Task A_permission_on_all_keys_is_the_same_in_etcds_form_and_in_ours()
    {
        await SecuredNode.AddUserAsync(Store.Auth, "all");
        const string All = "'key':'AA==','range_end':'AA=='";
        Assert.Equal(
            0, (await node.CallAsync("/etcdserverpb.Auth/RoleGrantPermission", $"{{'name':'all','perm':{{{All}}}}}", await node.TokenOfAsync("root"))).Code);

        string token = await node.TokenOfAsync("all");
        Assert.Equal(200, (await node.SendAsync("/scan", null, token)).Status);
        Assert.Contains(All.Replace('\'', '"'), (await node.SendAsync("/v3/auth/role/get", "{'role':'all'}", token)).Line, StringComparison.Ordinal);
        await Store.Auth.RevokePermissionAsync("all", KeyRange.All);
    }

    [Theory]
    [InlineData("")]
    [InlineData("[]")]
    [InlineData("{'user':'app'}")]
    [InlineData("{'user':null,'password':'hidden'}")]
    [InlineData("{'user':'app','password':hidden}")]
    [InlineData("{'user':'app','password':'hidden\\ud800'}")]
    public async Task A_malformed_authentication_request_is_rejected_without_echoing_its_password(string body)
    {
        (int status, string line) = await node.SendAsync("/login", body, token: null);
        Assert.Equal(400, status);
        Assert.DoesNotContain("hidden", line, StringComparison.Ordinal);
    }
}
