using System.Net;
using System.Runtime.CompilerServices;
using System.Security.Cryptography.X509Certificates;
using DEngine.Engine;
using DEngine.Network;
using DEngine.Network.Access;
using DEngine.Network.Limits;
using DEngine.Network.Tls;
using DEngine.Protocol.Access;
using DEngine.Tls;
using Microsoft.AspNetCore.Connections.Features;

namespace DEngine.Server.Http;

/// <summary>Identifies the caller of an HTTP or gRPC request, and passes that identity on when a node relays the request to another node.</summary>
internal static class Callers
{
    /// <summary>
    /// The header that carries the name in the original caller's certificate, or an empty name if there was none. It is trusted only from a cluster member, and
    /// replaces the member's own name.
    /// </summary>
    public const string RelayedHeader = "DEngine-Caller";

    /// <summary>The metadata in which etcd's clients send their token.</summary>
    private const string TokenHeader = "token";

    private const string NamePrefix = "name=";

    /// <summary>Caches each connection's certificate subject, so that it is parsed only once.</summary>
    private static readonly ConditionalWeakTable<X509Certificate2, Subject> Subjects = [];

    public static Caller Of(HttpContext context) => context.Features.Get<Caller>() ?? From(context, uses: null);

    /// <summary>
    /// Returns the caller of an etcd API request, whose token stays valid as long as it is used. <see cref="Of"/> then returns the same caller, so the token is
    /// verified only once.
    /// </summary>
    public static Caller OfEtcd(HttpContext context, NodeAuthentication authentication)
    {
        if (context.Features.Get<Caller>() is { } known) return known;
        Caller caller = From(context, authentication.TokenUses);
        if (caller.HasToken) context.Features.Set(caller);
        return caller;
    }

    /// <inheritdoc cref="ConnectionAuthentication.LacksAuthentication"/>
    public static bool LacksAuthentication(HttpContext context) => context.Features.Get<ConnectionAuthentication>()?.LacksAuthentication(Of(context)) == true;

    /// <summary>
    /// Decides whether a connection that was provisionally accepted beyond the node's limit may stay, once a request names a user. Returns true if it gets no
    /// slot, in which case it is closed after the response.
    /// </summary>
    /// <param name="context">The request's context.</param>
    /// <param name="etcdAuthentication">The node's authentication component, or null if the request is not for the etcd API.</param>
    public static bool IsOverConnectionLimit(HttpContext context, NodeAuthentication? etcdAuthentication)
    {
        if (context.Features.Get<ConnectionAuthentication>() is not { IsProvisional: true } authentication) return false;
        if (!authentication.IsRejected) _ = etcdAuthentication is null ? Of(context) : OfEtcd(context, etcdAuthentication);
        if (authentication.IsRejected) CloseAfterResponse(context);
        return authentication.IsRejected;
    }

    /// <summary>Rejects every request except a health check on a connection that lacks a required certificate, and closes such a connection.</summary>
    public static void DemandCertificate(HttpContext context)
    {
        if (context.Features.Get<ConnectionAuthentication>()?.WhyNotServed is not { } reason) return;
        CloseAfterResponse(context);
        if (!PlainHttp.IsProbe(context.Request.Method, context.Request.Path.Value)) throw new UnauthenticatedException(PlainHttp.BadCertificateMessage(reason));
    }

    /// <summary>Throws if <see cref="IsOverConnectionLimit"/> is true for the request.</summary>
    public static void DemandConnectionSlot(HttpContext context, NodeAuthentication? etcdAuthentication)
    {
        if (IsOverConnectionLimit(context, etcdAuthentication))
            throw new OverloadedException($"The request was not executed. {PortConnectionSlots.RejectionMessage}");
    }

    /// <summary>
    /// Exchanges a password for a token. If the connection was provisionally accepted beyond the node's limit, the authenticated user determines whether it may
    /// stay.
    /// </summary>
    public static async Task<string> LoginAsync(
        HttpContext context, NodeAuthentication authentication, string user, string password, CancellationToken cancellationToken)
    {
        (ConnectionAuthentication? login, string origin) = (context.Features.Get<ConnectionAuthentication>(), OriginOf(context));
        login?.BeginLogin();
        try
        {
            string token = await authentication.IssueTokenAsync(user, password, origin, cancellationToken).ConfigureAwait(false);
            if (login is { IsProvisional: true }) login.OnRequest(Caller.From(origin, token));
            return token;
        }
        finally
        {
            login?.EndLogin();
        }
    }

    /// <summary>
    /// Returns whether a path is an authentication endpoint. Such a request belongs to the user whose password it carries, whichever user its certificate
    /// names.
    /// </summary>
    public static bool IsLogin(string? path) =>
        path is "/login" or "/etcdserverpb.Auth/Authenticate" or "/v3/auth/authenticate" or "/v3beta/auth/authenticate" or "/v3alpha/auth/authenticate";

    public static string OriginOf(HttpContext context) => OriginOf(context.Connection.RemoteIpAddress);

    public static string OriginOf(IPAddress? address) => address is null ? "unix" : (address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address).ToString();

    /// <summary>Returns the request's token, or null if it has none.</summary>
    public static string? TokenOf(HttpContext context) =>
        context.Request.Headers[TokenHeader] is [{ Length: > 0 } token, ..] ? token
        : context.Request.Headers.Authorization is [{ Length: > 0 } authorization, ..] ? authorization
        : null;

    /// <summary>
    /// Adds the caller's identity to a request to another node, so that it runs as the caller although it is sent with this node's certificate.
    /// </summary>
    public static void ForwardIdentity(HttpContext context, HttpRequestMessage request)
    {
        // A token that is not ASCII cannot be sent, and was not issued by this cluster. It is replaced instead of omitted, so that the request does not fall
        // back to the certificate.
        if (TokenOf(context) is { } token) request.Headers.TryAddWithoutValidation("Authorization", System.Text.Ascii.IsValid(token) ? token : "invalid");
        request.Headers.Add(RelayedHeader, NamePrefix + Uri.EscapeDataString(CertificateNameOf(context) ?? ""));
    }

    /// <summary>Authorizes the caller as an administrator. The handler gets the result from <see cref="AdministratorOf"/>.</summary>
    /// <inheritdoc cref="AccessGate.DemandRootAsync"/>
    public static async Task DemandRootAsync(
        HttpContext context, NodeAuthentication authentication, string operation, bool isAuthorizedAgainByLeader, CancellationToken cancellationToken) =>
        context.Items[typeof(Administrator)] =
            await authentication.Access.DemandRootAsync(Of(context), operation, isAuthorizedAgainByLeader, cancellationToken).ConfigureAwait(false);

    /// <summary>
    /// Authorizes the caller to accept a data loss, in which the users themselves may have been lost. A member's certificate is therefore also accepted while
    /// there is no leader, and a witness, which never stores users, checks only the certificate. Without TLS, anyone can pose as a member anyway.
    /// </summary>
    public static Task DemandRecoveryAdminAsync(HttpContext context, NodeAuthentication authentication, ClusterView view, string path)
    {
        string? name = CertificateNameOf(context);
        bool isMember = IsMember(context) && !context.Request.Headers.ContainsKey(RelayedHeader);
        bool goesByCertificate = view.Metrics.IsWitness && view.Options.RequiresTls;
        if (goesByCertificate ? isMember || name == AccessFields.Root : isMember && view.Leader is null)
        {
            authentication.Access.Audit.OnAdministration(OriginOf(context), name, path);
            context.Items[typeof(Administrator)] = new Administrator(Caller.Trusted, path, IsAuthorizedAgainByLeader: false, HasCaughtUp: false);
            return Task.CompletedTask;
        }

        if (!goesByCertificate) return DemandRootAsync(context, authentication, path, isAuthorizedAgainByLeader: false, context.RequestAborted);
        authentication.Access.Audit.OnRejection(OriginOf(context), name, path, ErrorCodes.PermissionDenied);
        throw new PermissionDeniedException(
            $"Permission denied: a witness stores no users, so {path} requires the client certificate of a cluster member or of the root user. "
            + "The request was not executed. Pass the certificate with --cert and --key.");
    }

    /// <summary>Returns the request's authorized administrator. Throws if the request has not been authorized.</summary>
    public static Administrator AdministratorOf(HttpContext context) =>
        context.Items[typeof(Administrator)] as Administrator
        ?? throw new InvalidOperationException($"Internal error: the request for {context.Request.Path} reached its handler without an authorization check.");

    private static void CloseAfterResponse(HttpContext context)
    {
        if (!HttpProtocol.IsHttp2(context.Request.Protocol)) context.Response.Headers.Connection = "close";
        else context.Features.Get<IConnectionLifetimeNotificationFeature>()?.RequestClose();
    }

    private static Caller From(HttpContext context, TokenUses? uses)
    {
        ConnectionAuthentication? connection = context.Features.Get<ConnectionAuthentication>();
        Caller caller = Caller.From(OriginOf(context), TokenOf(context), CertificateNameOf(context), uses).On(connection);
        if (caller.ClaimedName is not null && !IsLogin(context.Request.Path.Value)) connection?.OnRequest(caller);
        return caller;
    }

    private static Subject? SubjectOf(HttpContext context) => context.Connection.ClientCertificate is not { } certificate ? null
        : Subjects.GetValue(certificate, static shown => new(CertificateChecks.CommonNameOf(shown), CertificateChecks.IsMember(shown)));

    private static bool IsMember(HttpContext context) =>
        SubjectOf(context) is { IsMember: true } && context.Features.Get<TlsConnection>() is not { MayBeMember: false };

    private static string? CertificateNameOf(HttpContext context)
    {
        if (!IsMember(context) || context.Request.Headers[RelayedHeader] is not [{ } relayed, ..]) return SubjectOf(context)?.Name;
        return relayed.Length > NamePrefix.Length ? Uri.UnescapeDataString(relayed[NamePrefix.Length..]) : null;
    }

    private sealed record Subject(string? Name, bool IsMember);
}
