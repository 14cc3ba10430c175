// The HTTPS transport. PowerShell cannot run a script block as a certificate callback, so this part is C#.
// Windows PowerShell 5.1 compiles it as C# 5 for .NET Framework 4.8.
using System;
using System.Collections;
using System.Net.Http;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Threading;
using System.Threading.Tasks;

namespace Apus
{
    /// <summary>A failed request or operation. Code is an error code of the API, or "untrusted".</summary>
    public sealed class ApiException : Exception
    {
        public ApiException(string code, string message) : base(message) { Code = code; }
        public string Code { get; private set; }
    }

    /// <summary>A connection to a cluster or to a standalone node. Its credentials are not among its properties.</summary>
    public sealed class Connection
    {
        // The jobs of -AsJob use the connection from other threads.
        private readonly Hashtable state = Hashtable.Synchronized(new Hashtable());
        public string Name { get; set; }
        /// <summary>The node that receives the next request.</summary>
        public string Url { get; set; }
        public ValueList NodeUrls { get; set; }
        public int TimeoutSec { get; set; }
        public Hashtable GetState() { return state; }
        public override string ToString() { return Name; }
    }

    /// <summary>The certificates to accept. Without fingerprints and CAs, the CAs of the operating system apply.</summary>
    public sealed class Trust
    {
        public string[] Fingerprints = new string[0];
        public X509Certificate2[] Authorities = new X509Certificate2[0];
        /// <summary>The node name for each URL, as a verified node has reported it.</summary>
        public readonly Hashtable NodeNames = new Hashtable(StringComparer.OrdinalIgnoreCase);

        /// <summary>Returns why the certificate is not trusted, or null.</summary>
        public string Check(Uri url, X509Certificate2 certificate, X509Chain presented, SslPolicyErrors errors)
        {
            if (certificate == null) return "it presented no certificate";
            string fingerprint;
            using (SHA256 hash = SHA256.Create()) fingerprint = BitConverter.ToString(hash.ComputeHash(certificate.RawData));
            if (Array.IndexOf(Fingerprints, fingerprint.Replace("-", "")) >= 0) return null;
            bool usesSystem = Fingerprints.Length == 0 && Authorities.Length == 0;
            bool isSigned = usesSystem ? (errors & SslPolicyErrors.RemoteCertificateChainErrors) == 0 : IsSigned(certificate, presented);
            if (!isSigned) return "its certificate is not trusted or has expired (SHA-256 " + fingerprint.Replace('-', ':') + ")";
            if ((errors & SslPolicyErrors.RemoteCertificateNameMismatch) == 0) return null;
            // The cluster's CA issues a certificate for the name of a node, and not for the host in its console URL.
            string name = certificate.GetNameInfo(X509NameType.DnsName, false);
            if (!usesSystem && name.Equals(NodeNames[url.GetLeftPart(UriPartial.Authority)])) return null;
            return "its certificate is for " + name + ", and not for " + url.Host;
        }

        private bool IsSigned(X509Certificate2 certificate, X509Chain presented)
        {
            using (X509Chain chain = new X509Chain())
            {
                // .NET Framework has no custom trust store, so the chain can end anywhere, and must contain one of the CAs.
                chain.ChainPolicy.VerificationFlags = X509VerificationFlags.AllowUnknownCertificateAuthority;
                chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
                chain.ChainPolicy.ApplicationPolicy.Add(new Oid("1.3.6.1.5.5.7.3.1"));  // TLS server authentication
                chain.ChainPolicy.ExtraStore.AddRange(Authorities);
                // After a renewal of the CA, the node presents certificates that link the new CA to the previous ones.
                if (presented != null)
                    foreach (X509ChainElement element in presented.ChainElements) chain.ChainPolicy.ExtraStore.Add(element.Certificate);
                if (!chain.Build(certificate)) return false;
                foreach (X509ChainElement element in chain.ChainElements)
                    foreach (X509Certificate2 authority in Authorities)
                        if (Convert.ToBase64String(element.Certificate.RawData) == Convert.ToBase64String(authority.RawData)) return true;
                return false;
            }
        }
    }

    /// <summary>An HTTP client that knows whether it has completed a TLS handshake, and so whether it can have sent anything.</summary>
    public sealed class Channel : IDisposable
    {
        private readonly object gate = new object();
        private readonly HttpClient client;
        private bool isClosed;
        public bool HasConnected { get; private set; }
        /// <summary>Why the last certificate was rejected, or null.</summary>
        public string Rejection { get; private set; }

        public Channel(Trust trust)
        {
            HttpClientHandler handler = new HttpClientHandler { AllowAutoRedirect = false, UseCookies = false, UseProxy = false };
            handler.SslProtocols = (SslProtocols)12288;  // TLS 1.3
            handler.ServerCertificateCustomValidationCallback = (request, certificate, chain, errors) =>
            {
                lock (gate)
                {
                    if (isClosed) return false;
                    Rejection = trust.Check(request.RequestUri, certificate, chain, errors);
                    HasConnected |= Rejection == null;
                    return Rejection == null;
                }
            };
            client = new HttpClient(handler) { Timeout = Timeout.InfiniteTimeSpan };
        }

        public Task<HttpResponseMessage> Send(string method, string url, IDictionary headers, string json)
        {
            HttpRequestMessage request = new HttpRequestMessage(new HttpMethod(method), url);
            request.Headers.ExpectContinue = false;
            foreach (DictionaryEntry header in headers) request.Headers.TryAddWithoutValidation(header.Key.ToString(), header.Value.ToString());
            // .NET silently repeats a request without content if the server closes the connection.
            if (method != "GET") request.Content = new StringContent(json ?? "", Encoding.UTF8, "application/json");
            return client.SendAsync(request);
        }

        /// <summary>Aborts the requests. HasConnected does not change afterward.</summary>
        public void Dispose()
        {
            lock (gate) isClosed = true;
            client.Dispose();
        }
    }
}
